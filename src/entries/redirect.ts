/**
 * The preload of `zerohop run --redirect`, and of a test's children. npm, compilers and test workers
 * all load it.
 */

import { forgetClosedKitListeners } from "../env/kit-listeners.ts";
import { isClusterClient } from "../testing/redirect/cluster-seeds.ts";
import { PRELOAD_FILE, restoreDropped } from "../testing/redirect/node-wrapper.ts";
import { TreeMember } from "../testing/redirect/tree-member.ts";
import { settingsIn, treeCommand, treeVariables } from "../testing/redirect/tree-protocol.ts";
import { adaptChildren, threadVariables } from "../testing/system/child-environments.ts";
import { installDivertHooks } from "../testing/system/divert-hooks.ts";
import { watchEmitters } from "../testing/system/emitter-hook.ts";
import { watchEnvReads } from "../testing/system/env-reads.ts";

restoreDropped(process.env);

const settings = settingsIn(process.env) ?? settingsIn(threadVariables());

if (settings !== null)
  adaptChildren(
    // The child may be the first process of a nested tree.
    (env) => treeVariables(import.meta.dirname, settingsIn(env) ?? settings, env),
    (words, cwd) => treeCommand(import.meta.dirname, words, cwd),
    { path: `${import.meta.dirname}/${PRELOAD_FILE}`, isLoaded: true },
  );
if (settings?.standIn) watchEnvReads();
// From here on, stores note where they listen.
forgetClosedKitListeners();

const member = new TreeMember(settings, process.env, process.argv);
member.adaptUrl();
member.watchBunClient();
watchEmitters((emitter) => {
  if (isClusterClient(emitter)) member.seeds.add(emitter);
});
installDivertHooks(member);
