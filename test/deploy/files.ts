/** Reads the files of `deploy/`. */
import { readFileSync } from "node:fs";
import path from "node:path";
import { repositoryRoot } from "../support/environment.ts";

type Dashboard = {
  templating: { list: { type: string; query: string }[] };
  panels: { targets: { expr: string }[] }[];
};

export function deployPath(name: string): string {
  return path.join(repositoryRoot, "deploy", name);
}

export function deployText(name: string): string {
  return readFileSync(deployPath(name), "utf8");
}

/** The queries of the panels, and the selectors of the variables. */
export function dashboardQueries(): string[] {
  const { panels, templating } = JSON.parse(deployText("grafana-dashboard.json")) as Dashboard;
  const selectors = templating.list
    .filter(({ type }) => type === "query")
    .map(({ query }) => /^label_values\((.*), \w+\)$/.exec(query)![1]!);
  return [...selectors, ...panels.flatMap(({ targets }) => targets.map(({ expr }) => expr))];
}
