%% One Erlang member of `eval peers`. PeerMember.swift describes its commands and events.
%%
%% Erlang's distribution replicates no state, so a write is one message to each node.
-module(member).
-export([main/0]).

-record(state, {marks, writes = 0, known = 1, expected = 0, events = [], keys = #{}}).

main() ->
  register(member, self()),
  %% The heap has room for all events from the start.
  process_flag(min_heap_size, 16384),
  garbage_collect(),
  net_kernel:monitor_nodes(true),
  %% Commands bypass the I/O server.
  open_port({fd, 0, 1}, [in, eof, binary, {line, 256}]),
  io:format("0 ready ~s ~s~n", [node(), node()]),
  loop(#state{marks = atomics:new(2048, [])}).

loop(State) -> receive Message -> loop(handle(Message, State)) end.

record(Kind, Subject, State) ->
  State#state{events = [{os:system_time(microsecond), Kind, Subject} | State#state.events]}.

report(State = #state{events = Events}) ->
  [io:format("~b ~s ~s~n", [Time, Kind, text(Subject)]) || {Time, Kind, Subject} <- Events],
  State#state{events = []}.

text(Number) when is_integer(Number) -> integer_to_list(Number);
text(Node) -> Node.

handle({value, Mark, _}, State) ->
  case atomics:exchange(State#state.marks, Mark + 1, 1) of
    0 -> record(has, Mark, State);
    1 -> State
  end;
handle({nodeup, _}, State = #state{known = Known, expected = Count}) when Known + 1 =:= Count ->
  record(knows, Count, State#state{known = Count});
handle({nodeup, _}, State) -> State#state{known = State#state.known + 1};
handle({nodedown, Node}, State) -> record(down, Node, State);
handle({keys, Keys}, State) -> report(record(holds, map_size(Keys), State#state{keys = Keys}));
handle({fetch, Sender}, State) -> Sender ! {keys, State#state.keys}, State;
handle({_, {data, {eol, Line}}}, State) -> run(Line, State);
handle({_, eof}, _) -> halt().

run(<<"set ", Mark/binary>>, State = #state{writes = Writes}) ->
  Value = {value, binary_to_integer(Mark), Writes},
  [{member, Node} ! Value || Node <- nodes()],
  State#state{writes = Writes + 1};
run(<<"expect ", Count/binary>>, State) -> State#state{expected = binary_to_integer(Count)};
run(<<"report">>, State) -> report(State);
run(<<"join ", Seed/binary>>, State) ->
  spawn(net_kernel, connect_node, [binary_to_atom(Seed)]),
  State;
run(<<"fetch ", Words/binary>>, State) ->
  [Seed, _] = binary:split(Words, <<" ">>),
  {member, binary_to_atom(Seed)} ! {fetch, self()},
  State;
run(<<"fill ", Count/binary>>, State) ->
  Numbers = lists:seq(1, binary_to_integer(Count)),
  Entries = [{<<"key-", (integer_to_binary(N))/binary>>, rand:bytes(100)} || N <- Numbers],
  handle({keys, maps:from_list(Entries)}, State).
