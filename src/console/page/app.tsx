/** The console's page: its frame, the login, and the picture that it keeps asking for. */
import "./frame.css";
import "./panels.css";
import "./documents.css";
import { render } from "preact";
import { useEffect, useMemo, useState } from "preact/hooks";
import { counted, duration } from "../../tool/wording.ts";
import { type Denial, STATUS, TOKEN_CODE } from "../picture.ts";
import { Form } from "./action.tsx";
import { CommandTab } from "./command-tab.tsx";
import { useDeletion } from "./deletion.tsx";
import { IndexesTab } from "./indexes-tab.tsx";
import { KeysTab } from "./keys-tab.tsx";
import { LiveTab } from "./live-tab.tsx";
import { Overview } from "./overview.tsx";
import { PlanDialog } from "./plan-dialog.tsx";
import { logIn, post, type Seen } from "./requests.ts";
import { go, useUrl } from "./url-state.ts";

const TABS = ["Overview", "Keys", "Indexes", "Live", "Command"];
const RETRY_MS = 750;
/** A picture comes every second. One of this age does not say how things are. */
const OUTDATED_MS = 2500;
const TICK_MS = 250;

function usePicture() {
  const [seen, setSeen] = useState<Seen | null>(null);
  const [failure, setFailure] = useState<Denial | null>(null);
  const [attempt, setAttempt] = useState(0);
  useEffect(() => {
    let isOver = false;
    const poll = async (after: number): Promise<void> => {
      if (isOver) return;
      try {
        const next = await post("view", { after });
        setSeen(next);
        setFailure(null);
        void poll(next.round);
      } catch (error) {
        setFailure(error as Denial);
        if ((error as Denial).status === STATUS.login) return setSeen(null);
        setTimeout(() => void poll(0), RETRY_MS);
      }
    };
    void poll(0);
    return () => {
      isOver = true;
    };
  }, [attempt]);
  return { seen, failure, retry: () => setAttempt(attempt + 1) };
}

function useTheme(): () => void {
  const preferred = matchMedia("(prefers-color-scheme: dark)").matches ? "dark" : "light";
  const isDark = (useUrl("theme") || preferred) === "dark";
  // Set while rendering, so that the slot map reads the new colours.
  document.documentElement.dataset["theme"] = isDark ? "dark" : "light";
  return () => go({ theme: isDark ? "light" : "dark" });
}

function Login({ reason, retry }: { reason: string; retry(): void }) {
  const [isEmpty, setEmpty] = useState(false);
  const send = (field: (name: string) => string): void => {
    setEmpty(field("password") === "");
    logIn(field("user"), field("password"));
    retry();
  };
  return (
    <main>
      <Form class="card login" onSend={send}>
        <h2>Log in to the server</h2>
        <p class="soft">
          The console has no rights of its own. This page keeps your password only while it is open.
        </p>
        <label>
          User <input name="user" placeholder="default" autocomplete="username" />
        </label>
        <label>
          Password <input name="password" type="password" autocomplete="current-password" />
        </label>
        {!reason.startsWith("NOAUTH") && <p role="alert">{reason}</p>}
        {reason.startsWith("NOAUTH") && isEmpty && <p role="alert">The server needs a password.</p>}
        <button type="submit" class="button">
          Log in
        </button>
      </Form>
    </main>
  );
}

function TokenLogin({ reason, retry }: { reason: string; retry(): void }) {
  const send = (field: (name: string) => string): void => {
    logIn("", field("token").trim());
    retry();
  };
  return (
    <main>
      <Form class="card login" onSend={send}>
        <h2>Enter the token</h2>
        <p class="soft">zerohop console has printed it in its terminal.</p>
        <label>
          Token <input name="token" type="password" autocomplete="off" required />
        </label>
        {reason !== TOKEN_CODE && <p role="alert">{reason.slice(TOKEN_CODE.length + 1)}</p>}
        <button type="submit" class="button">
          Log in
        </button>
      </Form>
    </main>
  );
}

function useAgeMs(seen: Seen): number {
  const takenMs = useMemo(() => performance.now() - seen.ageMs, [seen]);
  const [, setTicks] = useState(0);
  useEffect(() => {
    const timer = setInterval(() => setTicks((old) => old + 1), TICK_MS);
    return () => clearInterval(timer);
  }, []);
  return performance.now() - takenMs;
}

function Health({ seen, hasFailed }: { seen: Seen; hasFailed: boolean }) {
  const { findings, mayWrite } = seen;
  const ageMs = useAgeMs(seen);
  const isOutdated = hasFailed || ageMs > OUTDATED_MS;
  const problems = findings.filter(({ level }) => level === "problem").length;
  const fine = findings.length === 0 ? "ok" : `ok, ${counted(findings.length, "finding")}`;
  const text = problems > 0 ? counted(problems, "problem") : fine;
  return (
    <>
      <span class={isOutdated ? "name outdated" : "name"} role="status">
        <i class={`dot ${isOutdated ? "problem" : (findings[0]?.level ?? "")}`} />
        {isOutdated && (hasFailed || problems === 0) ? "no answer" : text}
        {isOutdated && (
          <small class="wide" aria-hidden="true">{`as of ${duration(ageMs)} ago`}</small>
        )}
      </span>
      <span>{mayWrite ? "writes allowed" : "read-only"}</span>
    </>
  );
}

function Icon({ path, fill }: { path: string; fill: string }) {
  return (
    <svg
      width="18"
      height="18"
      viewBox="0 0 20 20"
      stroke="currentColor"
      stroke-width="1.8"
      aria-hidden="true"
    >
      <circle cx="10" cy="10" r="8" fill="none" />
      <path d={path} fill={fill} stroke-linecap="round" />
    </svg>
  );
}

function App() {
  const { seen, failure, retry } = usePicture();
  const switchTheme = useTheme();
  const [named, db] = [useUrl("tab"), useUrl("db")];
  const tab = TABS.includes(named) ? named : "Overview";
  const database = /^\d{1,9}$/.test(db) ? Number(db) : 0;
  const [plan, showPlan] = useState<readonly string[] | null>(null);
  const [deletion, deletionStatus] = useDeletion();
  const needsLogin =
    failure?.status === STATUS.login || (seen === null && failure?.message.includes("ACL rule"));
  const LoginForm = failure?.message.startsWith(TOKEN_CODE) ? TokenLogin : Login;
  return (
    <>
      <header>
        <h1 class="name">
          <Icon path="M7 13l6-6" fill="none" />
          ZeroHop
        </h1>
        {seen && (
          <p class="place">
            <b>{seen.name}</b> <span class="soft">{seen.kind}</span>
          </p>
        )}
        <nav hidden={seen === null}>
          {TABS.map((name) => (
            <button
              key={name}
              type="button"
              aria-current={name === tab}
              onClick={() => go({ tab: name })}
            >
              {name}
            </button>
          ))}
        </nav>
        <div class="end">
          {seen && <Health seen={seen} hasFailed={failure !== null} />}
          <button type="button" aria-label="Switch between light and dark" onClick={switchTheme}>
            <Icon path="M10 2a8 8 0 0 1 0 16z" fill="currentColor" />
          </button>
        </div>
      </header>
      {needsLogin && <LoginForm reason={failure!.message} retry={retry} />}
      {failure && !needsLogin && (
        <p class="card outage" role="alert">
          {failure.message} <span class="soft">Trying again…</span>
        </p>
      )}
      {seen && tab === "Overview" && <Overview seen={seen} showPlan={showPlan} />}
      {seen && tab === "Keys" && <KeysTab seen={seen} database={database} deletion={deletion} />}
      {seen && tab === "Indexes" && <IndexesTab seen={seen} />}
      {seen && tab === "Live" && <LiveTab seen={seen} />}
      {seen && <CommandTab seen={seen} database={database} isShown={tab === "Command"} />}
      {deletionStatus}
      {seen && plan && <PlanDialog seen={seen} words={plan} close={() => showPlan(null)} />}
    </>
  );
}

render(<App />, document.body);
