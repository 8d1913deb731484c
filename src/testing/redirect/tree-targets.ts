/** The target of each process under `zerohop run`. Each one is announced when it first applies. */
import { targetOf } from "../project-manifest.ts";
import type { Project } from "./tree-protocol.ts";

export class TreeTargets {
  /** That of `run` itself, and of the processes whose project names none. */
  readonly own: string;
  private readonly flag: string | undefined;
  private readonly variable: string | undefined;
  private readonly say: (text: string) => void;
  private readonly said: Set<string> = new Set();

  /** Throws for a bad target. */
  constructor(flag: string | undefined, variable: string | undefined, say: (text: string) => void) {
    this.flag = flag;
    this.variable = variable;
    this.say = say;
    this.own = flag ?? targetOf(this.variable) ?? "";
    if (this.own !== "") say(`target ${this.own}`);
  }

  /** Null, after saying why, if the project's target is bad. */
  of({ folder, variable }: Project): string | null {
    try {
      // A task runner may have dropped the variable.
      const target = this.flag ?? targetOf(variable ?? this.variable, folder) ?? this.own;
      if (target !== this.own)
        this.sayOnce(`${target === "" ? "no target" : `target ${target}`} in ${folder}`);
      return target;
    } catch (error) {
      this.sayOnce((error as Error).message);
      return null;
    }
  }

  private sayOnce(text: string): void {
    if (!this.said.has(text)) this.say(text);
    this.said.add(text);
  }
}
