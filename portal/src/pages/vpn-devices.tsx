// The devices of a pass, with their profiles as files and QR codes.
import { useState } from "preact/hooks";
import { get, post } from "../api";
import { save } from "../download";
import { fileName } from "../format";
import { toFailure } from "../jobs";
import type { PassReport, ShownProfile, VpnProtocol } from "../types";
import { ActionButton, Field, Table } from "../ui";

const PROTOCOLS: Record<VpnProtocol, string> = {
  wireguard: "WireGuard",
  openvpn: "OpenVPN",
  shadowsocks: "Shadowsocks",
  shadowsocks2022: "Shadowsocks 2022",
};

export function Devices({ pass: { pass, devices }, onChange }: { pass: PassReport; onChange: () => void }) {
  const [name, setName] = useState("");
  const [protocol, setProtocol] = useState("wireguard");
  const [shown, setShown] = useState<ShownProfile | null>(null);
  const show = (response: Promise<ShownProfile | null>) =>
    response.then((profile) => {
      setShown(profile);
      onChange();
      return null;
    }, toFailure);
  return (
    <>
      {devices.length > 0 && (
        <Table label={`Devices of ${pass.slice(2, 10)}`} head={["Device", "Protocol", "Profile", "Access"]}>
          {devices.map((device) => (
            <tr key={device.name}>
              <th scope="row">{fileName(device.name)}</th>
              <td>{device.protocol ? PROTOCOLS[device.protocol] : "?"}</td>
              <td>
                <ActionButton
                  label="Show"
                  disabled={!device.protocol}
                  run={() => show(get(`vpn/profile?${new URLSearchParams({ pass, name: device.name })}`))}
                />
              </td>
              <td>
                <ActionButton
                  label="Remove"
                  confirm="Its profile stops working."
                  run={() => show(post("vpn/remove", { pass, name: device.name }))}
                />
              </td>
            </tr>
          ))}
        </Table>
      )}
      <div class="row">
        <Field label="Name of a new device" value={name} onInput={setName} />
        <label>
          Client{" "}
          <select
            class="select"
            value={protocol}
            onChange={(event) => setProtocol(event.currentTarget.value)}
          >
            {Object.entries(PROTOCOLS).map(([value, label]) => (
              <option key={value} value={value}>
                {label}
              </option>
            ))}
          </select>
        </label>
        <ActionButton
          label="Add"
          primary
          disabled={!name}
          run={() => show(post("vpn/add", { pass, name, protocol }))}
        />
      </div>
      {shown && <Profile profile={shown} />}
    </>
  );
}

function Profile({ profile: { name, file_name, text, qr } }: { profile: ShownProfile }) {
  return (
    <div class="notice">
      <p>
        The profile of {fileName(name)}. Whoever has it can spend the pass.{" "}
        <button type="button" class="link" onClick={() => save(text, file_name)}>
          Save {file_name}
        </button>
      </p>
      {qr && (
        <img
          alt="The profile as a QR code"
          width="240"
          src={`data:image/svg+xml,${encodeURIComponent(qr)}`}
        />
      )}
    </div>
  );
}
