/** Runs the stages of reshape.ts on encoded documents, and decodes only the members that they read or change. */
import { type AnyDocument, documentOf, memberOf } from "@kvs/codec/internal";
import { type Soon, andThen } from "@kvs/env/internal";
import { Evaluation } from "../../language/expression/evaluation.ts";
import { reshapingOf } from "../../language/expression/reshape.ts";
import { type StoredDocument, wholeBytes } from "../../language/sort/sorted-runs.ts";
import { PathReader, type Paths, WALKED_BYTES_MAX } from "../../language/stored/path-reader.ts";
import { readsStoredBytes } from "../../language/stored/work-limit.ts";
import { collecting } from "./collecting.ts";
import { MemberReplacer } from "./encoded-parts.ts";
import { type DecodedStage, passingOn } from "./passing-on.ts";
import { type Stage, type StageCall, mapped } from "./stage.ts";

type Change = (document: StoredDocument) => Soon<StoredDocument>;
type Reshape = (root: AnyDocument) => AnyDocument;

export function reshapeStage(call: StageCall): Stage {
  const reshaping = reshapingOf(call);
  const { evaluate } = reshaping;
  const { paths, steps, within, run } = call;
  const reshape: Reshape = (root) => evaluate(new Evaluation(root, within.scope)) as AnyDocument;
  const keptPaths = "keptPaths" in reshaping ? reshaping.keptPaths : undefined;
  // The decoded members are a plain object, which would move a name such as "7" to the front.
  const keepsOrder = keptPaths?.every(([name]) => !/^\d/u.test(name!)) === true;
  const inputPaths = paths && keepsOrder ? [...paths, ...keptPaths] : undefined;
  const change =
    "keptPaths" in reshaping
      ? building(call, reshape, inputPaths)
      : patching(call, reshape, reshaping.changedNames);
  const apply: DecodedStage["apply"] = (some, evaluation) =>
    some.map((document) => {
      evaluation.root = document;
      evaluation.spend(steps);
      return evaluate(evaluation) as AnyDocument;
    });
  const stage = passingOn(call, (input) => mapped(input, run, change), { paths, keptPaths, apply });
  return inputPaths === undefined ? stage : collecting(call, stage, inputPaths, apply);
}

/** Encodes the whole result. @param inputPaths `undefined` if the stage needs whole documents. */
function building({ run, at }: StageCall, reshape: Reshape, inputPaths?: Paths): Change {
  const reader = inputPaths && new PathReader(inputPaths);
  return (document) => run.read(document, reader, (root) => run.encode(reshape(root), at));
}

/** Encodes only the changed members, and copies the bytes of the others. */
function patching(call: StageCall, reshape: Reshape, names: readonly string[]): Change {
  const { paths, run, at } = call;
  const whole = building(call, reshape);
  if (paths === undefined || !readsStoredBytes(run)) return whole;
  const reader = new PathReader([...paths, ...names.map((name) => [name])]);
  const replacer = new MemberReplacer(names);
  const changedIn = (root: AnyDocument): Soon<StoredDocument> => {
    const result = reshape(root);
    const members = names.map((name) => [name, memberOf(result, name)!] as const);
    return run.encode(documentOf(members), at); // which leaves out the missing ones
  };
  return (document) => {
    if (document.data.length > WALKED_BYTES_MAX) return whole(document);
    return andThen(run.read(document, reader, changedIn), (changed) => {
      if (changed.data.length > WALKED_BYTES_MAX) return whole(document);
      const data = replacer.replace(wholeBytes(document), changed.data);
      return { id: undefined, data };
    });
  };
}
