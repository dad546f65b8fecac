// The services of the key of `iono`.
import { Layers } from "lucide-preact";
import { usesKey } from "../api";
import { Badge } from "../badge";
import { amount } from "../format";
import { useLoaded } from "../load";
import { Empty, NeedsKey, Pending } from "../states";
import type { Service } from "../types";
import { Problem, Table, WebLink } from "../ui";

export const WHY_KEY = "A service orders and pays by itself, which a browser wallet would have to confirm.";

export function Services() {
  const { data, failure } = useLoaded<Service[]>(usesKey.value ? "services" : null, 5_000);
  return (
    <>
      <h1>Services</h1>
      <p>A service keeps replicas running behind one address, and replaces those that fail.</p>
      {!usesKey.value && <NeedsKey why={WHY_KEY} />}
      {usesKey.value && (data ? <Problem failure={failure} /> : <Pending failure={failure} />)}
      {data?.length === 0 && (
        <Empty Icon={Layers} title="No service runs">
          <p>Choose what to run, and under “Run as” choose a service.</p>
          <a class="btn btn-primary" href="#/deploy">
            Deploy a service
          </a>
        </Empty>
      )}
      {data && data.length > 0 && <ServiceTable services={data} />}
    </>
  );
}

/** The number of replicas as its owner writes it: `2`, or `0-4`. */
export function replicaRange({ min, max }: Service): string {
  return min === max ? String(min ?? "") : `${min}-${max}`;
}

export function ServiceTable({ services }: { services: Service[] }) {
  return (
    <Table label="Services" head={["Service", "State", "Serving", "URL", "Money left"]}>
      {services.map((service) => (
        <tr key={service.name}>
          <th scope="row">
            <a href={`#/services/${service.name}`}>{service.name}</a>
          </th>
          <td>
            <Badge state={service.state} />
          </td>
          <td>
            {service.serving} {service.wanted !== null && `of ${service.wanted}`}
          </td>
          <td>{service.url ? <WebLink url={service.url} /> : "–"}</td>
          <td>{service.funds ? `${amount(service.funds.free)} ${service.funds.token}` : "–"}</td>
        </tr>
      ))}
    </Table>
  );
}
