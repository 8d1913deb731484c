/** All 16384 slots in one picture. They run down each column, then to the right. */
import { useLayoutEffect, useRef } from "preact/hooks";
import { measured } from "../../tool/cluster/plan.ts";
import { type Figure, SLOTS_PER_CELL, type SlotPicture } from "../picture.ts";
import { Card, hueName, percent, tint, useChoice, useWidth, worded } from "./parts.tsx";
import type { Seen } from "./requests.ts";

const SLOTS = 16384;
const CELLS = SLOTS / SLOTS_PER_CELL;
const PITCH = 5;

type Grid = { rows: number; columns: number };
type Props = { seen: Seen; slots: SlotPicture };

function draw(
  canvas: HTMLCanvasElement,
  { rows, columns }: Grid,
  { seen, slots }: Props,
  cells: readonly Figure[],
): void {
  const scale = Math.ceil(devicePixelRatio);
  canvas.width = columns * PITCH * scale;
  canvas.height = rows * PITCH * scale;
  const pen = canvas.getContext("2d")!;
  pen.scale(scale, scale);
  const style = getComputedStyle(canvas);
  const colours = new Map(
    seen.nodes.map(({ id, hue, isUp }) => [
      id,
      style.getPropertyValue(isUp ? hueName(hue) : "--bad"),
    ]),
  );
  // Strength goes by the median, so that one giant slot does not bleach the rest.
  const filled = cells.flatMap((load) => load || []).sort((a, b) => a - b);
  const usual = Math.max(2, filled[filled.length >> 1] ?? 0);
  // Short ranges come last, so that a single slot shows in a cell that it shares.
  for (const { first, last, id, toId } of slots.ranges.toSorted(
    (a, b) => b.last - b.first - (a.last - a.first),
  )) {
    for (let cell = Math.floor(first / SLOTS_PER_CELL); cell * SLOTS_PER_CELL <= last; cell++) {
      const [x, y, side] = [Math.floor(cell / rows) * PITCH, (cell % rows) * PITCH, PITCH - 1];
      pen.clearRect(x, y, side, side);
      pen.globalAlpha = toId === null ? Math.min(1, 0.28 + (0.22 * (cells[cell] ?? 0)) / usual) : 1;
      pen.fillStyle = colours.get(id ?? "") ?? style.getPropertyValue("--faint");
      pen.fillRect(x, y, side, side);
      if (toId === null) continue;
      pen.fillStyle = colours.get(toId) ?? pen.fillStyle;
      pen.fillRect(x + side / 2, y, side / 2, side);
    }
  }
}

function Flag({ slot, label, rows, columns }: Grid & { slot: number; label: string }) {
  const cell = Math.floor(slot / SLOTS_PER_CELL);
  const column = Math.floor(cell / rows);
  return (
    <div
      class={slot > SLOTS / 2 ? "flag left" : "flag"}
      style={{ left: percent(column + 0.4, columns), top: percent((cell % rows) + 0.4, rows) }}
    >
      <span class="cut">
        slot {slot}: {label}
      </span>
    </div>
  );
}

/** Where little fits, an address is known by its port. */
function rangeLabel(name: string, first: number, last: number): string {
  if (last - first > SLOTS / 5) return `${name} · ${first}–${last}`;
  if (last - first > SLOTS / 8) return name;
  return last - first > SLOTS / 20 ? name.replace(/^.*(?=:\d+$)/, "…") : "";
}

export function SlotsPanel({ seen, slots }: Props) {
  const [by, tools] = useChoice<"keys" | "memory" | "calls">({
    keys: "Keys",
    memory: "Memory",
    ...(slots.heat.calls && { calls: "Calls" }),
  });
  const [box, width] = useWidth();
  const canvas = useRef<HTMLCanvasElement>(null);
  const rows = Math.min(48, Math.ceil(CELLS / Math.floor(width / PITCH)));
  const grid = { rows, columns: Math.ceil(CELLS / rows) };
  const { cells = [], peak = null } = slots.heat[by] ?? {};
  const nodeOf = (id: string | null | undefined) => seen.nodes.find((node) => node.id === id);
  useLayoutEffect(() => draw(canvas.current!, grid, { seen, slots }, cells));
  const explain = ({ offsetX, offsetY }: PointerEvent): void => {
    const pitch = canvas.current!.clientWidth / grid.columns;
    const cell = Math.min(
      CELLS - 1,
      Math.floor(offsetX / pitch) * rows + Math.floor(offsetY / pitch),
    );
    const [from, to] = [cell * SLOTS_PER_CELL, (cell + 1) * SLOTS_PER_CELL - 1];
    const ranges = slots.ranges.filter(({ first, last }) => first <= to && last >= from);
    const owners = ranges.map(({ first, last, id }) => {
      const [low, high, node] = [Math.max(first, from), Math.min(last, to), nodeOf(id)];
      const name = node === undefined ? "nobody" : node.name + (node.isUp ? "" : " (no answer)");
      return `${low === high ? `slot ${low}` : `slots ${low}–${high}`} of ${name}`;
    });
    const load = ranges.every(({ id }) => nodeOf(id)?.isUp) ? (cells[cell] ?? null) : null;
    const down = seen.isDown ? ". The whole cluster is down." : "";
    canvas.current!.title = `${owners.join(", ")}, ${by}: ${worded(load, (n) => measured(by, n))}${down}`;
  };
  return (
    <Card
      title="Slots"
      hint={`colour: owner; strength: ${by}; two colours: moving now`}
      tools={tools}
      missing={seen.missing.slots}
    >
      <div ref={box}>
        <div style={{ maxWidth: `${grid.columns * PITCH}px` }}>
          <div class="slots">
            <canvas ref={canvas} aria-label="Map of all slots" onPointerMove={explain} />
            {peak && <Flag {...peak} {...grid} />}
          </div>
          <div class="ribbon wide">
            {slots.ranges.map(({ first, last, id }) => (
              <small
                key={first}
                class="cut"
                style={{ ...tint(nodeOf(id)?.hue), width: percent(last + 1 - first, SLOTS) }}
              >
                {rangeLabel(nodeOf(id)?.name ?? "nobody", first, last)}
              </small>
            ))}
          </div>
        </div>
      </div>
    </Card>
  );
}
