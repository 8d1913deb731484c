/** The syntax tree of a Lua text. Lines are those that Lua 5.1 shows for errors. */

export class Variable {
  readonly name: string;
  readonly owner: FunctionScope;
  /** The variable is reassigned somewhere. */
  isAssigned = false;
  /** A nested function reassigns it. */
  isAssignedWithin = false;

  constructor(name: string, owner: FunctionScope) {
    this.name = name;
    this.owner = owner;
  }
}

export class FunctionScope {
  readonly outer: FunctionScope | undefined;
  /** 0 for the main function. */
  readonly line: number;
  hasVarargs = false;
  /** The body uses `...`. */
  usesVarargs = false;
  /** Variables of outer functions that it uses, or that a function within it does. */
  readonly upvalues: Set<Variable> = new Set();

  constructor(outer: FunctionScope | undefined, line: number) {
    this.outer = outer;
    this.line = line;
  }
}

export interface FunctionBody {
  readonly scope: FunctionScope;
  readonly parameters: readonly Variable[];
  /** The table `arg` of a function with `...`, as in Lua 5.0. */
  readonly arg: Variable | undefined;
  readonly block: readonly Statement[];
}

export type BinaryOperator = "+" | "-" | "*" | "/" | "%" | "^" | ".." | Comparison;
export type Comparison = "==" | "~=" | "<" | "<=" | ">" | ">=";

export type Constant = {
  readonly kind: "constant";
  readonly value: undefined | boolean | number | string;
};
export type LocalVariable = { readonly kind: "variable"; readonly variable: Variable };
export type GlobalVariable = { readonly kind: "global"; readonly name: string; line: number };
export type Index = {
  readonly kind: "index";
  readonly object: Expression;
  readonly key: Expression;
  /** The line for errors, set by `need` when Lua would read the value. */
  line: number;
};
export type Call = {
  readonly kind: "call";
  readonly callee: Expression;
  readonly parameters: readonly Expression[];
  readonly line: number;
};
export type MethodCall = {
  readonly kind: "method";
  readonly object: Expression;
  readonly name: string;
  /** Where the method is looked up. */
  readonly nameLine: number;
  readonly parameters: readonly Expression[];
  readonly line: number;
};
export type Binary = {
  readonly kind: "binary";
  readonly operator: BinaryOperator;
  readonly left: Expression;
  readonly right: Expression;
  readonly line: number;
};
export type Logical = {
  readonly kind: "logical";
  readonly operator: "and" | "or";
  readonly left: Expression;
  readonly right: Expression;
};
export type Unary = {
  readonly kind: "unary";
  readonly operator: "-" | "#" | "not";
  readonly operand: Expression;
  readonly line: number;
};
/** An element of a constructor; without a key it is the next of the list. */
export type Field = {
  readonly key: Expression | undefined;
  readonly value: Expression;
  readonly line: number;
};
export type Constructor = { readonly kind: "table"; readonly fields: readonly Field[] };

export type Expression =
  | Constant
  | LocalVariable
  | GlobalVariable
  | Index
  | Call
  | MethodCall
  | Binary
  | Logical
  | Unary
  | Constructor
  | { readonly kind: "varargs" }
  | { readonly kind: "function"; readonly body: FunctionBody }
  | { readonly kind: "group"; readonly inner: Expression };

export type Target = LocalVariable | GlobalVariable | Index;

export type Statement =
  | {
      readonly kind: "local";
      readonly variables: readonly Variable[];
      readonly values: readonly Expression[];
    }
  | { readonly kind: "localFunction"; readonly variable: Variable; readonly body: FunctionBody }
  | Assignment
  | { readonly kind: "callStatement"; readonly call: Call | MethodCall }
  | { readonly kind: "block"; readonly block: readonly Statement[] }
  | {
      readonly kind: "while";
      readonly line: number;
      readonly condition: Expression;
      readonly block: readonly Statement[];
    }
  | {
      readonly kind: "repeat";
      readonly line: number;
      readonly block: readonly Statement[];
      readonly condition: Expression;
    }
  | If
  | NumericFor
  | GenericFor
  | { readonly kind: "return"; readonly values: readonly Expression[] }
  | { readonly kind: "break" };

export type Assignment = {
  readonly kind: "assign";
  readonly targets: readonly Target[];
  readonly values: readonly Expression[];
  readonly line: number;
};
export type If = {
  readonly kind: "if";
  readonly branches: readonly {
    readonly condition: Expression;
    readonly block: readonly Statement[];
  }[];
  readonly otherwise: readonly Statement[] | undefined;
};
export type NumericFor = {
  readonly kind: "numericFor";
  readonly variable: Variable;
  readonly start: Expression;
  readonly limit: Expression;
  readonly step: Expression | undefined;
  readonly block: readonly Statement[];
  readonly line: number;
};
export type GenericFor = {
  readonly kind: "genericFor";
  readonly variables: readonly Variable[];
  readonly values: readonly Expression[];
  readonly block: readonly Statement[];
  readonly line: number;
};
