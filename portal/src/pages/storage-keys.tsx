// The S3 keys of a vault, each for one bucket or prefix.
import { useState } from "preact/hooks";
import { post } from "../api";
import { binder, type Option, SelectField, TextField } from "../fields";
import { date } from "../format";
import { toFailure } from "../jobs";
import { useLoaded } from "../load";
import type { StorageKey } from "../types";
import { ActionButton, Copyable, Fact, Problem, Table } from "../ui";

const PERMISSIONS: Option[] = [
  ["read", "Read"],
  ["append", "Only add new files"],
  ["write", "Read, write and remove"],
];

export function StorageKeys({ path }: { path: string }) {
  const { data, failure, reload } = useLoaded<StorageKey[]>(`${path}/keys`, 30_000);
  const [texts, setTexts] = useState({ name: "", scope: "", permission: "read" });
  const [added, setAdded] = useState<StorageKey | null>(null);
  const bind = binder(texts, setTexts);
  const add = async () => {
    setAdded(await post<StorageKey>(`${path}/keys`, { ...texts, name: texts.name.trim() }));
    reload();
    return null;
  };
  const revoke = async (name: string) => {
    await post(`${path}/keys/revoke`, { name });
    if (added?.name === name) setAdded(null);
    reload();
    return null;
  };
  return (
    <>
      <h2>S3 keys</h2>
      <p class="quiet">
        A key opens one bucket or prefix to an S3 client, at <code>iono storage serve</code>.
      </p>
      <Problem failure={failure} />
      {data && data.length > 0 && (
        <Table label="S3 keys" head={["Key", "Bucket or prefix", "May", "Access key", "Created", "Action"]}>
          {data.map(({ name, scope, permission, access_key, created_at }) => (
            <tr key={access_key}>
              <th scope="row">{name}</th>
              <td class="name">{scope}</td>
              <td>{permission}</td>
              <td>
                <code>{access_key}</code>
              </td>
              <td>{date(created_at)}</td>
              <td>
                <ActionButton
                  label="Revoke"
                  confirm={`Revoke the key ${name}? Its clients lose their access.`}
                  run={() => revoke(name).catch(toFailure)}
                />
              </td>
            </tr>
          ))}
        </Table>
      )}
      {added && <Credentials added={added} />}
      <section class="panel" aria-label="New S3 key">
        <div class="fields">
          <TextField label="Name of the key" placeholder="backup" {...bind("name")} />
          <TextField label="Bucket or prefix" placeholder="BUCKET/FOLDER/" {...bind("scope")} />
          <SelectField label="It may" options={PERMISSIONS} {...bind("permission")} />
        </div>
        <ActionButton
          label="Add the key"
          disabled={!texts.name.trim() || !texts.scope}
          run={() => add().catch(toFailure)}
        />
      </section>
    </>
  );
}

function Credentials({ added }: { added: StorageKey }) {
  return (
    <section class="notice" aria-label={`Credentials of ${added.name}`}>
      <dl>
        <Fact name="Access key">
          <Copyable label="the access key" text={added.access_key} />
        </Fact>
        <Fact name="Secret key">
          <Copyable label="the secret key" text={added.secret_key ?? ""} isSecret />
          <div class="quiet">Copy it now, since this page shows it only once.</div>
        </Fact>
      </dl>
    </section>
  );
}
