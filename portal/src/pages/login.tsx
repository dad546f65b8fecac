// How to reach a service that was started from a template.
import { useState } from "preact/hooks";
import { usesKey } from "../api";
import { forgetUnfinished, type Login, unfinishedLogins } from "../deployments";
import { date } from "../format";
import type { Info } from "../types";
import { Copyable, WebLink } from "../ui";

/** `of` is the number of a lease, or the name of a service. Without a `login`, only a service's page is shown. */
export function LoginDetails(properties: {
  of: number | string;
  login: Login | null;
  url: string | undefined;
}) {
  const { of, login, url } = properties;
  const isService = typeof of === "string";
  if (!login && !isService) return null;
  const { title = of, secret, url_path } = login ?? {};
  // The command reaches one lease, and the leases of a service come and go.
  const connect = isService ? null : login?.connect;
  if (!url && !secret && !connect) return null;
  return (
    <section class="notice" aria-label="Access">
      <dl>
        {url && (
          <>
            <dt>Page</dt>
            <dd>
              <WebLink url={url_path ? url.replace(/\/$/, "") + url_path : url}>Open {title}</WebLink>
            </dd>
          </>
        )}
        {secret && (
          <>
            <dt>Secret</dt>
            <dd>
              <Copyable label="the secret" text={secret} isSecret />
              <div class="quiet">Only this browser keeps it for you.</div>
            </dd>
          </>
        )}
        {connect && (
          <>
            <dt>Connect</dt>
            <dd>
              <Copyable label="the command" text={connect.replace(/\bLEASE\b/g, String(of))} />
              {!usesKey.value && (
                <div class="quiet">
                  First <a href="#/money">let the terminal reach your leases</a>.
                </div>
              )}
            </dd>
          </>
        )}
      </dl>
    </section>
  );
}

export function UnfinishedLogins({ info }: { info: Info }) {
  const [, setForgotten] = useState("");
  const logins = unfinishedLogins(info);
  if (logins.length === 0) return null;
  const forget = (secret: string) => {
    if (!window.confirm("Forget this secret? A lease that has it goes on.")) return;
    forgetUnfinished(info, secret);
    setForgotten(secret);
  };
  return (
    <details>
      <summary>Secrets of deployments whose end this browser has not seen</summary>
      {logins.map(({ title, secret, started }) => (
        <p class="row" key={secret}>
          {title}, {date(started)}
          <Copyable label={`the secret of ${title}`} text={secret} isSecret />
          <button class="btn" type="button" onClick={() => forget(secret)}>
            Forget
          </button>
        </p>
      ))}
    </details>
  );
}
