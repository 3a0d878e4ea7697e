/**
 * What a line of the shell comes to, and how that looks: on a terminal, in a pipe, and by `-c`.
 *
 * | | terminal | pipe | `-c` |
 * | --- | --- | --- | --- |
 * | a reply | as redis-cli shows it | the value alone | the value alone |
 * | a document, a field | `person1 -> [ name -> John ]` | the same | the same |
 * | what is not there | `NOT FOUND`, and what is missing in the next line | that line to stderr | to stderr |
 * | an error | `(error) ERR …` | `(error) ERR …` | `minikey: …` to stderr |
 * | a warning | before it | to stderr | to stderr |
 * | each replica (`-v`) | a write's reply, `[n1] VALUE v` a line, then an error | the same, the error to stderr | the same |
 *
 * With `--json` all that is for stdout is one line of JSON.
 *
 * In a pipe line n of stdout so belongs to line n of the input, as far as values have no line ends of their own.
 */
import type { WireReply } from "../../client/wire.js";
import { Status } from "../../commands/reply.js";
import { asBytes } from "../../core/bytes.js";
import { MinikeyError } from "../../core/errors.js";
import { printEntry } from "../../document/record-printer.js";
import { formatHuman, formatJson, formatRaw, humanChunks, jsonChunks, rawChunks } from "./format.js";
import { followedBy, LongOutput, type Output } from "./output.js";
import type { ReplicaState } from "./replica-report.js";

/** What there is to show. `warning` is for people: what the answer is worth. */
export type Answer = { readonly warning?: string | undefined } & (
  | { readonly kind: "reply"; readonly reply: WireReply }
  /** JSON text, whole or a part of a document, and the key or path that led to it. */
  | { readonly kind: "document"; readonly name: string; readonly json: Buffer }
  /** A number in decimal. */
  | { readonly kind: "number"; readonly text: string }
  /** `reason` says which part of a path is missing. */
  | { readonly kind: "missing"; readonly reason?: MinikeyError }
);

/** What the command came to, which decides about the exit status, and what each replica of its key has. */
export interface ReplicaAnswers {
  readonly kind: "replicas";
  readonly answer: Answer;
  readonly access: "read" | "write" | "delete";
  readonly replicas: readonly ReplicaState[];
}

export type ShellResult =
  | { readonly kind: "nothing" }
  | { readonly kind: "exit" }
  | { readonly kind: "text"; readonly text: string }
  | ReplicaAnswers
  | Answer;

export interface Form {
  readonly to: "terminal" | "pipe" | "once";
  readonly json: boolean;
}

/** Each without its line end; undefined for nothing. */
export interface Printed {
  readonly out: Output | undefined;
  readonly err: string | undefined;
  /** It counts for the exit status. */
  readonly isFailure: boolean;
}

const NOT_FOUND = "NOT FOUND";
const NOTHING: Printed = { out: undefined, err: undefined, isFailure: false };

export function print(result: ShellResult, form: Form): Printed {
  if (result.kind === "nothing" || result.kind === "exit") return NOTHING;
  if (result.kind === "text") {
    return {
      ...NOTHING,
      out: form.json && form.to !== "terminal" ? JSON.stringify(result.text) : result.text,
    };
  }
  if (result.kind === "replicas")
    return withWarning(printReplicas(result, form), result.answer.warning, form);
  return withWarning(printAnswer(result, form), result.warning, form);
}

/** Whether the lines of the replicas say all that the reply does. */
function isToldByReplicas(answer: Answer, access: ReplicaAnswers["access"]): boolean {
  if (access === "read") return true;
  if (answer.kind !== "reply") return false;
  return access === "delete"
    ? answer.reply === 1
    : answer.reply instanceof Status && answer.reply.text === "OK";
}

function printReplicas({ answer, access, replicas }: ReplicaAnswers, form: Form): Printed {
  const { out, isFailure } = printAnswer(answer, form);
  if (form.json) {
    const states = replicas.map(({ node, state, json }) => {
      const said = JSON.stringify({ node, state });
      return json === undefined ? said : `${said.slice(0, -1)},"reply":${json}}`;
    });
    return { out: `{"reply":${String(out)},"replicas":[${states.join(",")}]}`, err: undefined, isFailure };
  }
  const lines = replicas.map(({ node, text }) => `[${node}] ${text}`).join("\n");
  if (answer.kind !== "reply" || !(answer.reply instanceof MinikeyError)) {
    const shown = isToldByReplicas(answer, access) ? lines : followedBy(out ?? "", `\n${lines}`);
    return { out: shown, err: undefined, isFailure };
  }
  return form.to === "terminal"
    ? { out: `${lines}\n${formatHuman(answer.reply)}`, err: undefined, isFailure }
    : { out: lines, err: `minikey: ${answer.reply.message}`, isFailure };
}

function printAnswer(answer: Answer, form: Form): Printed {
  switch (answer.kind) {
    case "reply":
      return printReply(answer.reply, form);
    case "document": {
      const { name, json } = answer;
      const out = form.json ? json : printEntry(name, asBytes(json), 0, json.length, "display");
      return { ...NOTHING, out };
    }
    case "number":
      return { ...NOTHING, out: answer.text };
    case "missing":
      return printMissing(answer.reason, form);
  }
}

function printReply(reply: WireReply, form: Form): Printed {
  const isFailure = reply instanceof MinikeyError;
  if (isLong(reply)) {
    const chunks = form.json ? jsonChunks : form.to === "terminal" ? humanChunks : rawChunks;
    return { ...NOTHING, out: new LongOutput(() => chunks(reply)) };
  }
  if (form.json) return { out: formatJson(reply), err: undefined, isFailure };
  if (isFailure && form.to === "once") {
    return { out: undefined, err: `minikey: ${reply.message}`, isFailure };
  }
  const out = isFailure || form.to === "terminal" ? formatHuman(reply) : formatRaw(reply);
  return { out, err: undefined, isFailure };
}

/** Lists beyond one of these are printed item by item. */
const ITEMS_MAX = 1_000;
const LIST_BYTES_MAX = 1024 * 1024;

function isLong(reply: WireReply): boolean {
  if (!Array.isArray(reply)) return false;
  if (reply.length > ITEMS_MAX) return true;
  let sizeBytes = 0;
  for (const item of reply as readonly WireReply[]) if (item instanceof Uint8Array) sizeBytes += item.length;
  return sizeBytes > LIST_BYTES_MAX;
}

function printMissing(reason: MinikeyError | undefined, form: Form): Printed {
  if (form.json) return { out: formatJson(reason ?? null), err: undefined, isFailure: true };
  if (reason === undefined) return { out: NOT_FOUND, err: undefined, isFailure: true };
  return form.to === "terminal"
    ? { out: `${NOT_FOUND}\n(${reason.message})`, err: undefined, isFailure: true }
    : { out: NOT_FOUND, err: `minikey: ${reason.message}`, isFailure: true };
}

function withWarning(printed: Printed, warning: string | undefined, form: Form): Printed {
  if (warning === undefined) return printed;
  const { out, err, isFailure } = printed;
  if (form.to !== "terminal")
    return { out, err: err === undefined ? warning : `${warning}\n${err}`, isFailure };
  if (out instanceof LongOutput) return { out: out.behind(`${warning}\n`), err, isFailure };
  return { out: out === undefined ? warning : `${warning}\n${out.toString()}`, err, isFailure };
}
