%% One Erlang member of `eval peers`. PeerMember.swift describes its commands and events.
%%
%% Erlang's distribution replicates no state, so a write is one message to each node.
-module(member).
-export([main/0]).

main() ->
  register(member, self()),
  net_kernel:monitor_nodes(true),
  spawn_link(fun read/0),
  say("ready ~s ~s", [node(), node()]),
  loop(0, #{}, #{}).

say(Format, Words) -> io:format("~b " ++ Format ++ "~n", [os:system_time(microsecond) | Words]).

read() ->
  case io:get_line("") of
    eof -> halt();
    Line -> member ! string:lexemes(Line, " \n"), read()
  end.

loop(Writes, Seen, Keys) ->
  receive
    ["set", Mark] ->
      [{member, Node} ! {value, Mark, Writes} || Node <- nodes()],
      loop(Writes + 1, Seen, Keys);
    {value, Mark, _} ->
      is_map_key(Mark, Seen) orelse say("has ~s", [Mark]),
      loop(Writes, Seen#{Mark => true}, Keys);
    {keys, New} ->
      say("holds ~b", [map_size(New)]),
      loop(Writes, Seen, New);
    Other ->
      handle(Other, Keys),
      loop(Writes, Seen, Keys)
  end.

handle({nodeup, Node}, _) -> say("joined ~s", [Node]);
handle({nodedown, Node}, _) -> say("down ~s", [Node]);
handle({fetch, Sender}, Keys) -> Sender ! {keys, Keys};
handle(["join", Seed], _) -> spawn(net_kernel, connect_node, [list_to_atom(Seed)]);
handle(["fetch", Seed, _], _) -> {member, list_to_atom(Seed)} ! {fetch, self()};
handle(["fill", Count], _) ->
  Numbers = lists:seq(1, list_to_integer(Count)),
  Entries = [{<<"key-", (integer_to_binary(N))/binary>>, rand:bytes(100)} || N <- Numbers],
  self() ! {keys, maps:from_list(Entries)}.
