// The findings of a lease, job, service, vault or function. The server decides them, as for `iono watch`.
import { fileName } from "./format";
import type { HealthFinding } from "./types";
import { Message } from "./ui";

const CLASSES: Record<HealthFinding["severity"], string> = {
  info: "notice",
  warning: "notice urgent",
  critical: "notice bad",
};

export function needsAttention(finding: HealthFinding): boolean {
  return finding.severity !== "info";
}

/** Critical findings come first, and among equals the one with the nearest deadline. */
export function byUrgency(a: HealthFinding, b: HealthFinding): number {
  const isCritical = (finding: HealthFinding) => Number(finding.severity === "critical");
  const deadline = (finding: HealthFinding) => finding.deadline ?? Number.MAX_SAFE_INTEGER;
  return isCritical(b) - isCritical(a) || deadline(a) - deadline(b);
}

/** Away from its thing's own page, `link` names that page. The text may quote a stranger. */
export function Finding({ finding, link }: { finding: HealthFinding; link?: { to: string; name: string } }) {
  return (
    <p class={CLASSES[finding.severity]}>
      {link && (
        <>
          <a href={link.to}>{link.name}</a>:{" "}
        </>
      )}
      <Message text={fileName(finding.text)} />{" "}
      <span class="quiet">
        <Message text={fileName(finding.remedy)} />
      </span>
    </p>
  );
}

export function Findings({ findings }: { findings: HealthFinding[] }) {
  return (
    <>
      {findings.toSorted(byUrgency).map((finding) => (
        <Finding key={finding.name} finding={finding} />
      ))}
    </>
  );
}
