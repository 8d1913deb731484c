/** The forms that replace a value of a document, or add one to it. */
import { Form } from "./action.tsx";
import { Button, useFocus } from "./parts.tsx";

const ROWS_MAX = 20;

/** `save` rejects with the reason for a refusal; the form then keeps what was typed. */
export function JsonEditor(props: {
  text: string;
  /** Asks for the name of a new member. */
  hasName?: boolean;
  verb: string;
  save(text: string, name: string): Promise<unknown>;
  close(): void;
}) {
  const { text } = props;
  const area = useFocus<HTMLTextAreaElement>();
  const rows = Math.max(2, text.split("\n").length, Math.ceil(text.length / 80));
  const send = async (field: (name: string) => string): Promise<void> => {
    await props.save(field("text"), field("name"));
    props.close();
  };
  return (
    <Form class="ask json-editor" onSend={send}>
      {props.hasName && <input name="name" aria-label="Member name" placeholder="Member name" />}
      <textarea
        ref={area}
        name="text"
        aria-label="New value"
        placeholder='JSON, such as "text", 12 or {"a": true}'
        spellcheck={false}
        rows={Math.min(rows, ROWS_MAX)}
        defaultValue={text}
      />
      <button type="submit" class="button">
        {props.verb}
      </button>
      <Button onClick={props.close}>Cancel</Button>
    </Form>
  );
}
