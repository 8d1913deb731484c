/**
 * `zerohop/real-redis`, a setup file that marks a project of Jest or Vitest as one that uses a real
 * Redis. The runner's main process looks for it in the project's configuration.
 */
export {};
