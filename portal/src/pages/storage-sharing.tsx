// A vault's links and sites.
import { useState } from "preact/hooks";
import { post } from "../api";
import { bytes, date, fileName } from "../format";
import { toFailure } from "../jobs";
import type { LinkInfo, SiteInfo } from "../types";
import { ActionButton, Copyable, Field, Table, WebLink } from "../ui";

const DAY = 86_400;

export function ShareForm({ path, name, onShare }: { path: string; name: string; onShare: () => void }) {
  const [downloads, setDownloads] = useState("1");
  const [days, setDays] = useState("7");
  const [url, setUrl] = useState<string | null>(null);
  const terms = { downloads: Number(downloads), seconds: Math.round(Number(days) * DAY) };
  const share = () =>
    post<LinkInfo>(`${path}/shared`, { name, ...terms }).then((link) => {
      setUrl(link.url);
      onShare();
      return null;
    }, toFailure);
  const isValid = Object.values(terms).every((value) => Number.isInteger(value) && value > 0);
  return (
    <section class="notice" aria-label="New link">
      <p>
        A link to <code>{name}</code> ends after its downloads or its days.
      </p>
      <div class="row">
        <Field label="Downloads" value={downloads} onInput={setDownloads} />
        <Field label="Days" value={days} onInput={setDays} />
        <ActionButton label="Create link" primary disabled={!isValid} run={share} />
      </div>
      {url && <Copyable label="the new link" text={url} />}
    </section>
  );
}

export function Links({ path, links, onChange }: { path: string; links: LinkInfo[]; onChange: () => void }) {
  if (links.length === 0) return null;
  const revoke = (id: string) => post(`${path}/revoke`, id).then(() => onChange() ?? null, toFailure);
  return (
    <>
      <h2>Links</h2>
      <Table label="Links" head={["File", "State", "Downloads", "Expires", "Action", "Link"]}>
        {links.toReversed().map((link) => (
          <tr key={link.id}>
            <th scope="row" class="name">
              {fileName(link.name)}
            </th>
            <td>{link.state}</td>
            <td>
              {link.claimed} of {link.downloads}
            </td>
            <td>{date(link.expires)}</td>
            <td>{link.url && <ActionButton label="Revoke" run={() => revoke(link.id)} />}</td>
            <td>{link.url && <Copyable label={`the link to ${link.name}`} text={link.url} isSecret />}</td>
          </tr>
        ))}
      </Table>
    </>
  );
}

export function Sites({ sites }: { sites: SiteInfo[] }) {
  if (sites.length === 0) return null;
  return (
    <>
      <h2>Sites</h2>
      <Table label="Sites" head={["Site", "State", "Traffic today"]}>
        {sites.map(({ name, url, state, traffic_today, daily_traffic }) => (
          <tr key={name}>
            <th scope="row">{url ? <WebLink url={url}>{name}</WebLink> : name}</th>
            <td>{state}</td>
            <td>{daily_traffic === null ? "–" : `${bytes(traffic_today)} of ${bytes(daily_traffic)}`}</td>
          </tr>
        ))}
      </Table>
    </>
  );
}
