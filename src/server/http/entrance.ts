/**
 * What holds for every request, whichever way it takes to its route: who may come in, in which order, and what every
 * answer says. Nothing is done for a request before `enter` has let it in.
 */
import type { IncomingMessage, ServerResponse } from "node:http";
import { MinikeyError } from "../../core/errors.js";
import type { HttpMeasures } from "../metrics/http-measures.js";
import type { BrowserGuard } from "./browser-guard.js";
import type { Connections } from "./connections.js";
import type { AllowedOrigins } from "./cross-origin.js";
import { toAnswer } from "./errors.js";
import type { Answer } from "./exchange.js";
import type { Logins } from "./login.js";

export interface EntranceParts {
  readonly guard: BrowserGuard;
  readonly origins: AllowedOrigins;
  readonly connections: Connections;
  readonly logins: Logins;
  readonly measures: HttpMeasures;
}

/** Called once: with nothing when the request may be carried out, and it is its turn; else with what it gets instead. */
export type OnEntered = (refused?: MinikeyError, preflight?: Answer) => void;

export class Entrance {
  readonly #parts: EntranceParts;
  #isStopping = false;

  constructor(parts: EntranceParts) {
    this.#parts = parts;
  }

  /** From now on nobody comes in, and connections end with their answers. */
  close(): void {
    this.#isStopping = true;
  }

  enter(
    request: IncomingMessage,
    response: ServerResponse,
    isForProbes: boolean,
    onEntered: OnEntered,
  ): void {
    const { guard, origins, connections, logins } = this.#parts;
    const refusal = this.#isStopping
      ? new MinikeyError("STOPPING", "the node is stopping")
      : isWithoutHost(request)
        ? new MinikeyError("PROTOCOL", "not a valid HTTP request: the Host header is missing")
        : guard.refusal(request, isForProbes);
    if (refusal !== undefined) {
      if (isWithoutHost(request)) connections.endBehind(request);
      onEntered(refusal);
      return;
    }
    const preflight = origins.preflight(request);
    if (preflight !== undefined) {
      onEntered(undefined, { status: 204, headers: { ...preflight }, body: undefined });
      return;
    }
    connections.begin(request, response, (overloaded) => {
      if (overloaded === undefined) logins.check(request, isForProbes, onEntered);
      else onEntered(overloaded);
    });
  }

  /** The answer as it leaves: with the headers of all, and without what the one who asked may not learn. Takes `answer` over. */
  complete(request: IncomingMessage, answer: Answer): Answer {
    const { guard, origins, measures, connections } = this.#parts;
    const refusal = guard.withheld(request, answer.status);
    const told = refusal === undefined ? answer : toAnswer(refusal, request.method);
    measures.onAnswer(told.status);
    const { headers } = told;
    // An answer is what it says it is, and nothing for pages of other origins, in browsers without `Sec-Fetch-Site` too.
    headers["x-content-type-options"] = "nosniff";
    headers["cross-origin-resource-policy"] = "same-origin";
    origins.addHeaders(request, headers);
    if (this.#isStopping || isWithoutHost(request) || connections.endsWith(request))
      headers["connection"] = "close";
    return told;
  }
}

const isWithoutHost = ({ headers, httpVersion }: IncomingMessage): boolean =>
  headers.host === undefined && httpVersion === "1.1";
