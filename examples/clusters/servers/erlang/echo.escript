#!/usr/bin/env escript
%% A node for Maelstrom's `echo` workload.

main(Arguments) ->
    case io:get_line("") of
        eof -> ok;
        Line -> reply(Line), main(Arguments)
    end.

reply(Line) ->
    Body = case field("type", Line) of
        "\"init\"" -> "\"type\":\"init_ok\"";
        "\"echo\"" -> ["\"type\":\"echo_ok\",\"echo\":", field("echo", Line)]
    end,
    io:format("{\"src\":~s,\"dest\":~s,\"body\":{\"in_reply_to\":~s,~s}}~n",
              [field("dest", Line), field("src", Line), field("msg_id", Line), Body]).

%% Returns the JSON text of a string or an integer. Erlang 25 has no JSON parser.
field(Name, Line) ->
    Pattern = ["\"", Name, "\": *(\"(?:[^\"\\\\]|\\\\.)*\"|[0-9]+)"],
    {match, [Value]} = re:run(Line, Pattern, [{capture, all_but_first, list}]),
    Value.
