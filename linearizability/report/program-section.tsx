/** The section of a report's page that tells a program's author what the program went through. */

import { Section, Table } from "../../harness/pages/document.tsx";
import {
  adviceFor,
  describeExperience,
  type Experience,
  momentsOf,
  resultOfProgram,
} from "../checker/run/experience.ts";
import { formatCount, formatTime } from "./numbers.ts";
import { Head } from "./page-parts.tsx";

/** The page lists at most this many incidents, and at most this much of a request. */
const MAX_INCIDENTS = 200;
const MAX_DETAIL_LENGTH = 120;

/** The top of the page if the program has not passed. `servers` says how the servers did. */
export function ProgramHead({ experience, servers }: { experience: Experience; servers: string }) {
  const { failure } = experience;
  const { text } = resultOfProgram(experience);

  return (
    <>
      {failure ? (
        <Head verdict="violation" title={text} lead={servers}>
          {adviceFor(experience).map((sentences) => (
            <p>{sentences}</p>
          ))}
        </Head>
      ) : (
        <Head verdict="unknown" title="No verdict on the program" lead={`${text} ${servers}`} />
      )}
      {failure && (
        <Section title="The program's last output" note="All of it is in program.log.">
          <pre>{failure.output.join("\n")}</pre>
        </Section>
      )}
      <Section title="What the program encountered before it ended">
        <pre>{momentsOf(experience).map(([when, what]) => `${when.padStart(14)}  ${what}\n`)}</pre>
      </Section>
    </>
  );
}

export function ProgramSection({ experience }: { experience: Experience }) {
  const { incidents } = experience;
  const rows = incidents
    .slice(0, MAX_INCIDENTS)
    .map(({ t, kind, session, detail, fate, faults }) => {
      const short =
        detail.length > MAX_DETAIL_LENGTH ? `${detail.slice(0, MAX_DETAIL_LENGTH)}…` : detail;
      const what = fate === undefined ? short : `${short}. The checker found that it ${fate}.`;
      return {
        cells: [
          formatTime(t).replace(" ", "\u00a0"),
          kind,
          session,
          what,
          faults.join(", ") || "–",
        ],
      };
    });

  return (
    <Section
      title="What the program went through"
      note={
        "None of this is a violation: a correct ensemble can do all of it to a client. The " +
        "verdict covers the servers' responses. Only the program's own checks can tell whether " +
        "it coped."
      }
    >
      <Table head={["", ""]} rows={describeExperience(experience).map((cells) => ({ cells }))} />
      {rows.length > 0 && (
        <details>
          <summary>Each incident, with its time and its fault</summary>
          <Table head={["at", "incident", "session", "details", "during the fault"]} rows={rows} />
        </details>
      )}
      {incidents.length > rows.length && (
        <p>… and {formatCount(incidents.length - rows.length)} more (report.json).</p>
      )}
    </Section>
  );
}
