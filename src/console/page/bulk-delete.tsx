/** Counts the keys that match a filter, and asks whether to delete them. */
import { useEffect, useRef, useState } from "preact/hooks";
import type { KeyFilter } from "../picture.ts";
import { ActionButton, Form } from "./action.tsx";
import { type Deletion, keysText } from "./deletion.tsx";
import { Button } from "./parts.tsx";
import { post, type Seen } from "./requests.ts";

type Count = { readonly keys: number; readonly isWhole: boolean };

export function BulkDelete({
  seen,
  filter,
  isShown,
  deletion,
}: {
  seen: Seen;
  filter: KeyFilter;
  /** False while the pattern in the box is not the filter's. */
  isShown: boolean;
  deletion: Deletion;
}) {
  const [count, setCount] = useState<Count | null>(null);
  /** Raised to stop the count that is under way. */
  const run = useRef(0);
  useEffect(() => () => void run.current++, []);
  const close = (): void => {
    run.current++;
    setCount(null);
  };
  const startCount = async (): Promise<void> => {
    const own = ++run.current;
    try {
      for (let keys = 0, cursor: string | null = "0"; cursor !== null && own === run.current;) {
        const page: { count: number; next: string | null } = await post("count", {
          ...filter,
          cursor,
        });
        keys += page.count;
        cursor = page.next;
        if (own === run.current) setCount({ keys, isWhole: cursor === null });
      }
    } catch (error) {
      close();
      throw error;
    }
  };
  const remove = async (field: (name: string) => string): Promise<void> => {
    await deletion.start(filter, field("confirmed"));
    close();
  };
  return (
    <>
      <div class="ask" hidden={count !== null}>
        <ActionButton action={startCount} disabled={!isShown || deletion.isRunning}>
          Delete matching keys…
        </ActionButton>
      </div>
      {count !== null && (
        <Form class="ask" onSend={remove}>
          <p class="whole" role="status">
            {count.isWhole
              ? `${keysText(count.keys, filter)} in database ${filter.database ?? 0} will be deleted: all that match ${filter.pattern}`
              : `Counting: ${keysText(count.keys, filter)} so far.`}
          </p>
          {count.isWhole && count.keys > 0 && (
            <>
              <input
                name="confirmed"
                aria-label="Confirmation"
                placeholder={`Type ${seen.name} to confirm`}
                autocomplete="off"
              />
              <button type="submit" class="button" disabled={!isShown}>
                Delete them
              </button>
            </>
          )}
          <Button onClick={close}>Cancel</Button>
        </Form>
      )}
    </>
  );
}
