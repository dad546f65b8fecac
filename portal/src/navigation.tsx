// The list of pages at the side, which a phone shows on request.
import { signal } from "@preact/signals";
import {
  BadgeCheck,
  Boxes,
  Camera,
  ChartColumn,
  Coins,
  Database,
  Gift,
  KeyRound,
  Laptop,
  Layers,
  LayoutDashboard,
  ListChecks,
  type LucideIcon,
  Menu,
  Orbit,
  Rocket,
  Server,
  Shield,
  SquareFunction,
  Store,
  Vote,
  Wallet,
} from "lucide-preact";

type Link = { to: string; name: string; Icon: LucideIcon };

const GROUPS: Record<string, Link[]> = {
  Rent: [
    { to: "#/", name: "Overview", Icon: LayoutDashboard },
    { to: "#/deploy", name: "Deploy", Icon: Rocket },
    { to: "#/leases", name: "Leases", Icon: Boxes },
    { to: "#/services", name: "Services", Icon: Layers },
    { to: "#/jobs", name: "Jobs", Icon: ListChecks },
    { to: "#/snapshots", name: "Snapshots", Icon: Camera },
    { to: "#/market", name: "Market", Icon: Store },
  ],
  Account: [
    { to: "#/costs", name: "Costs", Icon: ChartColumn },
    { to: "#/money", name: "Money", Icon: Wallet },
    { to: "#/spending-keys", name: "Spending keys", Icon: KeyRound },
  ],
  "Pay by use": [
    { to: "#/storage", name: "Storage", Icon: Database },
    { to: "#/functions", name: "Functions", Icon: SquareFunction },
    { to: "#/vpn", name: "VPN", Icon: Shield },
  ],
  Earn: [
    { to: "#/own-providers", name: "Your providers", Icon: Server },
    { to: "#/stake", name: "Stake", Icon: Coins },
    { to: "#/rewards", name: "Rewards", Icon: Gift },
    { to: "#/light-nodes", name: "Light nodes", Icon: Laptop },
    { to: "#/slark", name: "Slark", Icon: BadgeCheck },
    { to: "#/votes", name: "Votes", Icon: Vote },
  ],
};

const isMenuOpen = signal(false);

function closeMenu(): void {
  isMenuOpen.value = false;
}

/** Whether a place is the page of a link, or one below it. */
function isAt(place: string, link: Link): boolean {
  return link.to === "#/" ? place === link.to : place.startsWith(link.to);
}

export function MenuButton() {
  const toggle = () => {
    isMenuOpen.value = !isMenuOpen.value;
  };
  return (
    <button
      type="button"
      class="btn btn-ghost btn-square menu-button"
      aria-label="Menu"
      aria-controls="navigation"
      aria-expanded={isMenuOpen.value}
      onClick={toggle}
    >
      <Menu />
    </button>
  );
}

export function Navigation({ place }: { place: string }) {
  return (
    <nav id="navigation" class={isMenuOpen.value ? "side is-open" : "side"} aria-label="Pages">
      <div class="side-content">
        <strong class="brand">
          <Orbit /> Ionosphere
        </strong>
        {Object.entries(GROUPS).map(([group, links]) => (
          <div key={group}>
            <p>{group}</p>
            <ul>
              {links.map((link) => (
                <li key={link.to}>
                  <a href={link.to} aria-current={isAt(place, link) ? "page" : undefined} onClick={closeMenu}>
                    <link.Icon />
                    {link.name}
                  </a>
                </li>
              ))}
            </ul>
          </div>
        ))}
      </div>
    </nav>
  );
}
