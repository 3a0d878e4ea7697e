/** Asks how long a collection is to live. */
import { tryCommand } from "../../parts/api.js";
import type { Question } from "../../parts/dialog.js";
import type { KeyName } from "../key-name.js";

/** The question opens with the time that the key has left now. */
export async function timeLeftQuestion(keyspace: string, key: KeyName): Promise<Question> {
  const leftMs = Number(await tryCommand(["PTTL", key], keyspace));
  const shown = leftMs < 0 ? "" : String(Math.ceil(leftMs / 1000));
  return {
    title: "Time left",
    fields: (
      <label>
        Seconds (empty: it stays)
        <input name="seconds" inputMode="decimal" autocomplete="off" defaultValue={shown} />
      </label>
    ),
    action: "Save",
    run: async (field) => {
      const text = field("seconds").trim();
      // Written back, it would add the time for which the dialog was open.
      if (text === shown) return;
      if (text !== "" && !(Number(text) > 0)) throw new Error("This is a number of seconds, or nothing.");
      const ttlMs = Math.ceil(Number(text) * 1000);
      await tryCommand(text === "" ? ["PERSIST", key] : ["PEXPIRE", key, ttlMs], keyspace);
    },
  };
}
