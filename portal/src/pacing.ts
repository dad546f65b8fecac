// Keeps a page that nobody uses within a free RPC plan. While somebody works with it, it refreshes as often as it likes.

/** A page counts as unused after this time without input. */
const IDLE_AFTER_MS = 5 * 60_000;
const INPUT_EVENTS = ["pointermove", "pointerdown", "keydown", "wheel", "visibilitychange"];

let lastInputAt = Date.now();
/** The time by which the plan has paid for all responses since the page became unused. */
let paidOffAt = 0;
/** For each path, the time by which its last response is paid for. So all parts of a page take turns. */
const dueAtByPath = new Map<string, number>();

function noteInput(): void {
  lastInputAt = Date.now();
  paidOffAt = 0;
  dueAtByPath.clear();
}

for (const type of INPUT_EVENTS) addEventListener(type, noteInput, { capture: true, passive: true });

/** Takes note of what the server has spent on a response. */
export function noteCost(path: string, response: Response): void {
  const now = Date.now();
  const pauseMs = Number(response.headers.get("x-affordable-pause")) * 1_000;
  if (pauseMs === 0 || now - lastInputAt < IDLE_AFTER_MS) return;
  paidOffAt = Math.max(paidOffAt, now) + pauseMs;
  dueAtByPath.set(path, paidOffAt);
}

/** Whether to read a path again, once its own interval has passed. */
export function mayRefresh(path: string): boolean {
  return document.visibilityState === "visible" && Date.now() >= (dueAtByPath.get(path) ?? 0);
}
