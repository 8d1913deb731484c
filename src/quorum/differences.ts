/**
 * How the members of a quorum differ from Redis Sentinel.
 * `npm run docs` prints this in the reference.
 */

export const SENTINEL_DIFFERENCES: readonly string[] = [
  "[`SENTINEL`](commands.md#cluster) answers queries, and has `FAILOVER`. `CONFIG`, `SET`, `RESET`, `FLUSHCONFIG` and `PENDING-SCRIPTS` exist for tools, and change nothing. A new value gets an error.",
  "During an election, a member names the last primary. Without a majority, it answers `-NOQUORUM` rather than name itself. If it has known no primary since its start, it answers `-IDONTKNOW`, and `SENTINEL MASTER` shows another member as down.",
  "Members publish `+switch-master`, `+slave`, `+sdown` and `-sdown`. They refuse `PUBLISH` on the channels of Sentinel's events.",
];
