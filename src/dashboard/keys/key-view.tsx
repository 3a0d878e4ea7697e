/** One key, in the form that its type has: a text to be changed, or a table of items. */
import { useEffect, useState } from "preact/hooks";
import { explain, runCommand } from "../parts/api.js";
import { begin } from "../parts/task.js";
import { CollectionEditor } from "./collections/collection-editor.js";
import { collectionKind } from "./collections/collection-kinds.js";
import { type EditorProps, KeyEditor } from "./key-editor.js";

/** Values that the text editor shows. */
const TEXT_TYPES: ReadonlySet<string> = new Set(["string", "json"]);

/** `newType`: what the key is to be when it is not there yet. */
export function KeyView({ newType, ...props }: EditorProps & { readonly newType: string }) {
  const { keyspace, name } = props;
  const [type, setType] = useState<string>();
  const [problem, setProblem] = useState<string>();
  useEffect(() => {
    const find = async () => {
      try {
        const found = (await runCommand(["TYPE", name], keyspace)) as string;
        setType(found === "none" ? newType : found);
      } catch (error) {
        setProblem(explain(error));
      }
    };
    begin(find());
  }, []);
  if (type === undefined) return <p class={problem === undefined ? "quiet" : "problem"}>{problem ?? "…"}</p>;
  const kind = collectionKind(type);
  if (kind === undefined && type !== newType && !TEXT_TYPES.has(type)) {
    return <p class="quiet">This key holds a {type}, which only the console shows.</p>;
  }
  return kind === undefined ? (
    <KeyEditor {...props} onOtherType={setType} />
  ) : (
    <CollectionEditor {...props} kind={kind} />
  );
}
