// What a page shows in place of its data: while that loads, after a failure, and when there is none.
import { KeyRound, type LucideIcon, Wallet } from "lucide-preact";
import type { ComponentChildren } from "preact";
import type { Failure } from "./types";
import { Copyable, Problem } from "./ui";

/** Why data has not come, or else that it is on its way. */
export function Pending({ failure, doing = "Loading" }: { failure: Failure | null; doing?: string }) {
  if (failure) return <Problem failure={failure} />;
  return (
    <p class="waiting" role="status">
      <span class="loading loading-spinner loading-sm" /> {doing}…
    </p>
  );
}

/** A whole page whose data has not come. */
export function PendingPage(properties: { title: string; failure: Failure | null; doing?: string }) {
  const { title, ...pending } = properties;
  return (
    <>
      <h1>{title}</h1>
      <Pending {...pending} />
    </>
  );
}

/** A list without entries. Its children say how to get one. */
export function Empty(properties: { Icon: LucideIcon; title: string; children: ComponentChildren }) {
  const { Icon, title, children } = properties;
  return (
    <div class="empty">
      <span class="symbol">
        <Icon />
      </span>
      <strong>{title}</strong>
      {children}
    </div>
  );
}

/** A page that has nothing to show without an account. `what` is such as "its leases". */
export function NeedsWallet({ title, what }: { title: string; what: string }) {
  return (
    <>
      <h1>{title}</h1>
      <Empty Icon={Wallet} title="No browser wallet is connected">
        <p>Connect one at the top of the page to see {what}, or start the portal with the key of iono:</p>
        <KeyCommand />
      </Empty>
    </>
  );
}

export function KeyCommand() {
  return <Copyable label="the command" text="iono portal --limit 20" />;
}

/** What stands in place of a part that a browser wallet cannot have. `why` is a sentence. */
export function NeedsKey({ why }: { why: string }) {
  return (
    <Empty Icon={KeyRound} title="This needs the key of iono">
      <p>{why} Start the portal with the most that it may spend:</p>
      <KeyCommand />
    </Empty>
  );
}
