import { type VNode } from "preact";
import { type CollectionName } from "../../api/documents.ts";
import { formatCount, formatDuration } from "../../ui/format.ts";
import { Notice } from "../../ui/notice.tsx";
import { Section } from "../../ui/page.tsx";
import { type Step, findingsOf, summaryOfPlan, treeOf, verdictOf } from "./explanation.ts";
import { SuggestedIndex } from "./suggested-index.tsx";
import type { PipelineExplanation } from "@kvs/protocol";

interface ExplanationViewProps {
  readonly name: CollectionName;
  readonly explanation: PipelineExplanation;
  /** Called when the suggested index is ready. */
  readonly onBuilt: () => void;
}

export function ExplanationView({ name, explanation, onBuilt }: ExplanationViewProps): VNode {
  const { query, timeMs, documentsReturned } = explanation;
  const [findings, tree] = [findingsOf(explanation), treeOf(explanation)];
  const figures = {
    Time: formatDuration(timeMs),
    Returned: formatCount(documentsReturned),
    "Documents examined": formatCount(query?.documentsExamined ?? 0),
    "Index keys examined": formatCount(query?.keysExamined ?? 0),
  };
  const rejected = query?.rejectedPlans ?? [];
  return (
    <>
      <dl class="explain-figures">
        {Object.entries(figures).map(([title, figure]) => (
          <div key={title} class="card">
            <dt class="muted">{title}</dt>
            <dd>{figure}</dd>
          </div>
        ))}
      </dl>
      {findings.length === 0 ? (
        <Notice kind="success">{verdictOf(explanation)}</Notice>
      ) : (
        <Notice kind="warning">
          <strong>Why it is slow. </strong>
          {findings.join(" ")}
        </Notice>
      )}
      {query?.suggestedIndex !== undefined && (
        <div class="card stack">
          <h2>An index would help</h2>
          <SuggestedIndex name={name} advice={query} onBuilt={onBuilt} />
          <p class="muted">
            The collection stays usable during the build. Each index makes writes a little slower.
          </p>
        </div>
      )}
      {tree && (
        <Section title="Plan" description="Each step reads the output of the steps below it.">
          <ul class="plan-tree" aria-label="Steps of the plan">
            <StepItem step={tree} />
          </ul>
          {rejected.length > 0 && (
            <p class="muted">Rejected: {rejected.map(summaryOfPlan).join("; ")}.</p>
          )}
        </Section>
      )}
    </>
  );
}

function StepItem({ step }: { readonly step: Step }): VNode {
  const { title, detail, figure, isCostly, inputs } = step;
  return (
    <li>
      <div class={isCostly === true ? "plan-step costly" : "plan-step"}>
        <div class="grow">
          <strong>{title}</strong>
          {isCostly === true && <span class="unseen"> (costly)</span>}
          {detail !== "" && <div class="muted">{detail}</div>}
        </div>
        {figure !== undefined && <span class="plan-figure">{figure}</span>}
      </div>
      {inputs.length > 0 && (
        <ul>
          {inputs.map((input, at) => (
            <StepItem key={at} step={input} />
          ))}
        </ul>
      )}
    </li>
  );
}
