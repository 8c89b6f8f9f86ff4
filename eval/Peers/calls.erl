%% The Erlang side of `eval messages --speed`: an echo server, and callers on another node.
-module(calls).
-export([main/0, init/1, handle_call/3]).

init([]) -> {ok, none}.

handle_call(Payload, _From, State) -> {reply, Payload, State}.

main() ->
  {ok, _} = gen_server:start({local, ?MODULE}, ?MODULE, [], []),
  say("ready ~s ~s", [node(), node()]),
  obey(io:get_line("")).

say(Format, Words) -> io:format("~b " ++ Format ++ "~n", [os:system_time(microsecond) | Words]).

%% Each line is a round: "NODE CALLERS BYTES MILLISECONDS".
obey(eof) -> halt();
obey(Line) ->
  [Name | Numbers] = string:lexemes(Line, " \n"),
  [Callers, Bytes, Time] = lists:map(fun list_to_integer/1, Numbers),
  Node = list_to_atom(Name),
  pong = net_adm:ping(Node),
  Payload = binary:copy(<<1>>, Bytes),
  Deadline = erlang:monotonic_time(millisecond) + Time,
  Caller = fun() -> exit(count(Node, Payload, Deadline, 0)) end,
  Monitors = [element(2, spawn_monitor(Caller)) || _ <- lists:seq(1, Callers)],
  say("made ~b", [lists:sum([receive {'DOWN', M, _, _, Count} -> Count end || M <- Monitors])]),
  obey(io:get_line("")).

count(Node, Payload, Deadline, Count) ->
  case erlang:monotonic_time(millisecond) of
    Now when Now >= Deadline -> Count;
    _ ->
      gen_server:call({?MODULE, Node}, Payload),
      count(Node, Payload, Deadline, Count + 1)
  end.
