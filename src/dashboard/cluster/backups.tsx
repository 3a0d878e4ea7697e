/** The backups that the cluster takes by itself. */
import type { ClusterAnswer } from "../../server/http/routes/cluster-answer.js";
import { runCommand } from "../parts/api.js";
import { type Question, useDialog } from "../parts/dialog.js";
import { bytes, counted, duration } from "../parts/units.js";

type Schedule = NonNullable<ClusterAnswer["backups"]>;

const DAILY = { directory: "", everySeconds: 86_400, keep: 7 };
const HOUR_SECONDS = 3_600;

export function Backups({
  cluster: { backups },
  again,
}: {
  cluster: ClusterAnswer;
  again: () => Promise<void>;
}) {
  const { ask, dialog } = useDialog(again);
  return (
    <section aria-labelledby="backups">
      <header class="bar">
        <h2 id="backups">Backups</h2>
        <button type="button" onClick={() => ask(schedule(backups ?? DAILY))}>
          {backups === undefined ? "Take them regularly…" : "Change…"}
        </button>
        {backups !== undefined && (
          <button type="button" onClick={() => ask(STOP)}>
            Stop…
          </button>
        )}
      </header>
      <p>{backups === undefined ? "The cluster takes none by itself." : describe(backups)}</p>
      {dialog}
    </section>
  );
}

function describe({ directory, everySeconds, keep, last }: Schedule): string {
  const plan = `Every ${duration(everySeconds)} in ${directory}, of which the newest ${keep} are kept.`;
  if (last === undefined) return `${plan} There is none yet.`;
  const { takenAtMs, node, file, sizeBytes, keys } = last;
  const ago = duration((Date.now() - takenAtMs) / 1000);
  return `${plan} The last one was taken ${ago} ago on ${node}: ${file}, ${counted(keys, "key")}, ${bytes(sizeBytes)}.`;
}

const schedule = ({
  directory,
  everySeconds,
  keep,
}: Pick<Schedule, "directory" | "everySeconds" | "keep">): Question => ({
  title: "Backups by the clock",
  text: "The node that leads the cluster map writes them. The directory has to be there on every node’s machine, and is best the same one for all.",
  fields: (
    <>
      <label>
        Directory
        <input name="directory" required value={directory} placeholder="/backups" autocomplete="off" />
      </label>
      <label>
        Hours between two
        <input
          name="hours"
          type="number"
          min="0.02"
          step="any"
          required
          value={everySeconds / HOUR_SECONDS}
        />
      </label>
      <label>
        How many are kept
        <input name="keep" type="number" min="1" required value={keep} />
      </label>
    </>
  ),
  action: "Take them",
  run: async (field) => {
    const seconds = Math.round(Number(field("hours")) * HOUR_SECONDS);
    await runCommand(["BACKUP", "SCHEDULE", field("directory"), seconds, field("keep")]);
  },
});

const STOP: Question = {
  title: "Take no more backups?",
  text: "Those that there are stay.",
  action: "Stop",
  isDangerous: true,
  run: async () => {
    await runCommand(["BACKUP", "SCHEDULE", "OFF"]);
  },
};
