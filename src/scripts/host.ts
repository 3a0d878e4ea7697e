/** The functions of JavaScript that scripts call: the prelude finds them in `host`. Source: Redis 7.2, `script_lua.c`. */
import { hash } from "node:crypto";
import { spanOf } from "../collections/node.js";
import type { Reply } from "../commands/reply.js";
import type { Args } from "../commands/types.js";
import { type Bytes, copyBytes, latin1ToBytes } from "../core/bytes.js";
import { MinikeyError } from "../core/errors.js";
import type { Work } from "../core/work.js";
import { BIT } from "./bit.js";
import { CallArguments } from "./call-arguments.js";
import { JsonInstances, type JsonState } from "./cjson-instances.js";
import { pack, unpack, unpackLimit, unpackOne } from "./cmsgpack.js";
import { formatInteger, parseInteger } from "./format-integer.js";
import { hasLongTable, pushingReply } from "./long-replies.js";
import type { CallSteps } from "./paused-call.js";
import type { Pauses } from "./pauses.js";
import type { Lrand48 } from "./random.js";
import { type Protocol, pushError, pushReply } from "./replies.js";
import { LINE_BYTES_MAX, LOG_LEVELS, type LogLevel } from "./script-log.js";
import { keepingNothing, type LuaFunction, type LuaStack, TYPES } from "./state.js";
import { packStruct, sizeOfStruct, unpackStruct } from "./struct.js";

const VERSION = [7, 2, 0] as const;

export const sha1Hex = (bytes: Bytes): string => hash("sha1", bytes);

/** A command that has not begun, and may take long. */
export class SteppedCommand {
  readonly steps: Work<Reply>;

  constructor(steps: Work<Reply>) {
    this.steps = steps;
  }
}

/** Whom a script asks. */
export interface Callee {
  /**
   * Carries a command out. An error is a reply, which the script may catch; what is thrown ends the script, and goes through to
   * who runs it. `onStep`: to be called between the steps of a command; it may throw.
   */
  call(args: Args, onStep: () => void): Reply | SteppedCommand;
  /** Whether the script's user may carry that command out; or why that cannot be asked. */
  mayCall(args: Args): boolean | string;
  log(level: LogLevel, text: string): void;
}

/** The script that runs, with all that its calls may change. */
export interface Caller {
  readonly callee: Callee;
  readonly random: Lrand48;
  readonly json: JsonState;
  protocol: Protocol;
}

export interface HostEngine {
  caller(): Caller;
  /** As the callee's `call`. */
  carryOut(args: Args): Reply | SteppedCommand;
}

export class Host {
  readonly #stack: LuaStack;
  readonly #pauses: Pauses;
  readonly #engine: HostEngine;
  readonly #arguments: CallArguments;

  constructor(stack: LuaStack, pauses: Pauses, engine: HostEngine) {
    this.#stack = stack;
    this.#pauses = pauses;
    this.#engine = engine;
    this.#arguments = new CallArguments(stack);
  }

  /** Puts its table on top. */
  push(): void {
    const stack = this.#stack;
    stack.pushTable();
    this.#setFunctions(this.#functions);
    new JsonInstances(stack, () => this.#engine.caller().json).push();
    stack.setField(-2, "cjson");
    this.#setTable("cmsgpack", {
      pack: keepingNothing(pack),
      unpack,
      unpack_one: unpackOne,
      unpack_limit: unpackLimit,
    });
    this.#setTable("bit", BIT);
    this.#setTable("struct", { pack: keepingNothing(packStruct), unpack: unpackStruct, size: sizeOfStruct });
    stack.pushLatin1(VERSION.join("."));
    stack.setField(-2, "version");
    stack.pushNumber(VERSION[0] * 2 ** 16 + VERSION[1] * 2 ** 8 + VERSION[2]);
    stack.setField(-2, "version_number");
  }

  get #functions(): Readonly<Record<string, LuaFunction>> {
    return {
      call: () => this.#callCommand(false),
      pcall: () => this.#callCommand(true),
      may_pause: () => {
        this.#pauses.pauseBehind();
        return 0;
      },
      needs_thread: (stack) => {
        const isLua = stack.typeAt(1) === TYPES.function && stack.lua.lua_iscfunction(stack.state, 1) === 0;
        stack.pushBoolean(isLua && this.#pauses.isPausable);
        return 1;
      },
      enter_thread: (stack) => this.#pauses.enter(stack.lua.lua_topointer(stack.state, 1)),
      leave_thread: (stack) => {
        stack.pushBoolean(this.#pauses.passTo(stack.state));
        this.#pauses.pauseBehind();
        return 1;
      },
      sha1hex: () => this.#sha1hex(),
      error_reply: () => this.#errorReply(),
      log: () => this.#log(),
      setresp: () => this.#setProtocol(),
      acl_check_cmd: () => this.#checkRights(),
      integer: (stack) => {
        stack.pushLatin1(formatInteger(stack.latin1At(1), stack.latin1At(2), stack.numberAt(3)));
        return 1;
      },
      in_base: (stack) => {
        stack.pushNumber(parseInteger(stack.latin1At(1), stack.numberAt(2)));
        return 1;
      },
      random: (stack) => {
        stack.pushNumber(this.#engine.caller().random.next());
        return 1;
      },
      randomseed: (stack) => {
        this.#engine.caller().random.seed(stack.checkNumber(1));
        return 0;
      },
    };
  }

  #setFunctions(functions: Readonly<Record<string, LuaFunction>>): void {
    for (const [name, run] of Object.entries(functions)) {
      this.#stack.pushFunction(run);
      this.#stack.setField(-2, name);
    }
  }

  #setTable(name: string, functions: Readonly<Record<string, LuaFunction>>): void {
    const stack = this.#stack;
    stack.pushTable();
    this.#setFunctions(functions);
    stack.setField(-2, name);
  }

  /** `redis.call` raises an error, `redis.pcall` returns it. */
  #callCommand(isProtected: boolean): number {
    const stack = this.#stack;
    const args = this.#arguments.take();
    const reply =
      typeof args === "string" ? new MinikeyError("BAD_REQUEST", args) : this.#engine.carryOut(args);
    stack.top = 0;
    if (reply instanceof SteppedCommand || hasLongTable(reply, this.#engine.caller().protocol)) {
      return this.#pauses.finishCall(this.#answering(reply, isProtected));
    }
    this.#answer(reply, isProtected);
    return 1;
  }

  *#answering(outcome: SteppedCommand | Reply, isProtected: boolean): CallSteps {
    const reply = outcome instanceof SteppedCommand ? yield* outcome.steps : outcome;
    const { protocol } = this.#engine.caller();
    if (hasLongTable(reply, protocol)) yield* pushingReply(this.#stack, reply, protocol);
    else this.#answer(reply, isProtected);
  }

  #answer(reply: Reply, isProtected: boolean): void {
    if (!(reply instanceof MinikeyError)) pushReply(this.#stack, reply, this.#engine.caller().protocol);
    else if (isProtected) pushError(this.#stack, reply.toRespText());
    else this.#raise(reply.toRespText());
  }

  /** As Redis's own errors are: a table. */
  #raise(text: string): never {
    pushError(this.#stack, text);
    this.#stack.lua.lua_error(this.#stack.state);
    throw new Error("lua_error does not return");
  }

  #checkRights(): number {
    const args = this.#arguments.take();
    const answer = typeof args === "string" ? args : this.#engine.caller().callee.mayCall(args);
    if (typeof answer === "string") this.#raise(`ERR ${answer}`);
    this.#stack.pushBoolean(answer);
    return 1;
  }

  /** `redis.log(level, text …)`: what is neither a string nor a number is left out. */
  #log(): number {
    const stack = this.#stack;
    if (stack.top < 2) this.#raise("ERR redis.log() requires two arguments or more.");
    if (stack.lua.lua_isnumber(stack.state, 1) === 0)
      this.#raise("ERR First argument must be a number (log level).");
    const level = LOG_LEVELS[Math.trunc(stack.numberAt(1))] ?? this.#raise("ERR Invalid debug level.");
    const words: string[] = [];
    for (let i = 2, roomBytes = LINE_BYTES_MAX; i <= stack.top && roomBytes > 0; i += 1) {
      if (stack.typeAt(i) !== TYPES.string && stack.typeAt(i) !== TYPES.number) continue;
      const { bytes, start, end } = stack.stringAt(i);
      words.push(bytes.utf8Slice(start, Math.min(end, start + roomBytes)));
      roomBytes -= end - start + 1;
    }
    this.#engine.caller().callee.log(level, words.join(" "));
    return 0;
  }

  #sha1hex(): number {
    const stack = this.#stack;
    if (stack.top !== 1) this.#raise("ERR wrong number of arguments");
    const { bytes, start, end } = stack.stringAt(1);
    stack.pushLatin1(sha1Hex(copyBytes(bytes, start, end)));
    return 1;
  }

  /** The first word is the error's code; where there is one word only, it has none. */
  #errorReply(): number {
    const stack = this.#stack;
    const isText = stack.top === 1 && stack.typeAt(1) === TYPES.string;
    const text = isText ? stack.latin1At(1).replace(/^-/, "") : "ERR wrong number or type of arguments";
    stack.pushTable(0, 1);
    stack.pushBytes(spanOf(latin1ToBytes(text.includes(" ") ? text : `ERR ${text}`)));
    stack.setField(-2, "err");
    return 1;
  }

  #setProtocol(): number {
    const stack = this.#stack;
    if (stack.top !== 1) this.#raise("ERR redis.setresp() requires one argument.");
    const wanted = stack.numberAt(1);
    if (wanted !== 2 && wanted !== 3) this.#raise("ERR RESP version must be 2 or 3.");
    this.#engine.caller().protocol = wanted === 3 ? 3 : 2;
    return 0;
  }
}
