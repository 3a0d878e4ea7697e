/** Who a connection is, as it says in its first command. */
import { MinikeyError } from "../core/errors.js";
import type { Argument } from "./wire.js";

/** A function is asked at each connection, so that a password may change while the client is open. */
export type Password = string | (() => string | Promise<string>);

/** The end of `HELLO`: nothing where there is neither name nor password. */
export function helloLogin(username = "", password: string | Uint8Array = ""): readonly Argument[] {
  return username === "" && password === "" ? [] : ["AUTH", username === "" ? "default" : username, password];
}

/** Rejects with `NO_AUTH` when there is none to be had. */
export async function askForPassword(ask: () => string | Promise<string>): Promise<string> {
  let password: unknown;
  try {
    password = await ask();
  } catch (cause) {
    const why = cause instanceof Error ? cause.message : String(cause);
    throw new MinikeyError("NO_AUTH", `the function for the password failed: ${why}`, { cause });
  }
  if (typeof password === "string") return password;
  throw new MinikeyError("NO_AUTH", "the function for the password gave no text");
}

/** The server's refusal of `HELLO`, with what it is about; other errors as they are. */
export function explainRefusal(error: MinikeyError, where: string, username = ""): MinikeyError {
  if (error.code === "NO_AUTH") {
    return new MinikeyError("NO_AUTH", `${where} asks for a password`, { cause: error });
  }
  if (error.code !== "WRONG_PASSWORD") return error;
  const user = username === "" ? "default" : username;
  const message = `${where} refuses the login as ${JSON.stringify(user)}: wrong name or password, or the user is off`;
  return new MinikeyError("WRONG_PASSWORD", message, { cause: error });
}
