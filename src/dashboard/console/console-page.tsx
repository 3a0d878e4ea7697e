/** Commands as in a shell: with names completed, their help beside them, and what was typed before. */
import { useEffect, useRef, useState } from "preact/hooks";
import type { ClusterAnswer } from "../../server/http/routes/cluster-answer.js";
import { explain, type Reply, tryCommand } from "../parts/api.js";
import { begin } from "../parts/task.js";
import { type CommandHelp, helpFor, loadCommands } from "./commands.js";
import { readHistory, remember } from "./history.js";
import { fieldsOf, ReplyView } from "./reply-view.js";
import { wordsOf } from "./words.js";

interface Done {
  readonly id: number;
  readonly line: string;
  readonly tookMs: number;
  readonly reply?: Reply;
  readonly isDocument?: boolean;
  readonly problem?: string;
}

const SHOWN = 100;

export function ConsolePage({ keyspaces }: { keyspaces: ClusterAnswer["keyspaces"] }) {
  const [commands, setCommands] = useState<readonly CommandHelp[]>([]);
  const [keyspace, setKeyspace] = useState("default");
  const [line, setLine] = useState("");
  const [done, setDone] = useState<readonly Done[]>([]);
  const [isBusy, setBusy] = useState(false);
  const history = useRef(readHistory());
  /** Lines back from the end of the history; 0 for what is being typed. */
  const back = useRef(0);
  const end = useRef<HTMLDivElement>(null);
  useEffect(() => {
    loadCommands().then(setCommands, () => undefined);
  }, []);
  useEffect(() => end.current?.scrollIntoView({ block: "nearest" }), [done]);

  const run = async (event: SubmitEvent) => {
    event.preventDefault();
    if (line.trim() === "") return;
    setBusy(true);
    const startMs = performance.now();
    let outcome: Pick<Done, "reply" | "isDocument" | "problem">;
    try {
      const words = wordsOf(line);
      const reply = await tryCommand(words, keyspace);
      const isDocument = typeof reply === "string" && /^\s*query\s/i.test(line);
      outcome = { reply: isDocument ? fieldsOf(reply) : reply, isDocument };
    } catch (error) {
      outcome = { problem: explain(error) };
    }
    const one: Done = { id: startMs, line, tookMs: performance.now() - startMs, ...outcome };
    setDone((before) => [...before, one].slice(-SHOWN));
    history.current = remember(history.current, line);
    back.current = 0;
    setLine("");
    setBusy(false);
  };
  const goBack = (event: KeyboardEvent) => {
    const step = event.key === "ArrowUp" ? 1 : event.key === "ArrowDown" ? -1 : 0;
    const next = back.current + step;
    if (step === 0 || next < 0 || next > history.current.length) return;
    event.preventDefault();
    back.current = next;
    setLine(next === 0 ? "" : (history.current.at(-next) ?? ""));
  };
  const help = helpFor(commands, line);

  return (
    <section class="console" aria-labelledby="console">
      <header class="bar">
        <h1 id="console">Console</h1>
        <label>
          <span class="hidden">Keyspace</span>
          <select value={keyspace} onChange={(event) => setKeyspace(event.currentTarget.value)}>
            {(keyspaces.length === 0 ? [{ name: keyspace }] : keyspaces).map(({ name }) => (
              <option key={name}>{name}</option>
            ))}
          </select>
        </label>
      </header>
      <div class="log" role="log" aria-label="Replies" tabIndex={0}>
        {done.length === 0 && (
          <p class="quiet">
            Any command of Redis and of MinikeyDB: GET hello, QUERY person.address.city, KEYSPACE LIST …
          </p>
        )}
        {done.map(({ id, line, reply, isDocument = false, problem, tookMs }) => (
          <article key={id}>
            <h2>
              <code>{line}</code> <small>{tookMs.toFixed(0)} ms</small>
            </h2>
            {problem === undefined ? (
              <ReplyView reply={reply ?? null} isDocument={isDocument} />
            ) : (
              <p class="problem">{problem}</p>
            )}
          </article>
        ))}
        <div ref={end} />
      </div>
      <form onSubmit={(event) => begin(run(event))}>
        <label>
          <span class="hidden">Command</span>
          <input
            value={line}
            list="commands"
            placeholder="Command"
            autocomplete="off"
            autocapitalize="off"
            spellcheck={false}
            aria-describedby="help"
            onInput={(event) => setLine(event.currentTarget.value)}
            onKeyDown={goBack}
          />
        </label>
        <datalist id="commands">
          {commands.map(({ name }) => (
            <option key={name} value={name} />
          ))}
        </datalist>
        <button type="submit" class="main" disabled={isBusy}>
          Run
        </button>
        <p id="help" class="quiet">
          {help === undefined ? "" : [`${help.name}: ${help.summary}`, ...help.usage].join("\n")}
        </p>
      </form>
    </section>
  );
}
