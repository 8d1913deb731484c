/** What `REDIS_URL` stands for under `zerohop run --redirect`, and when to advise `--keep-env`. */

import { absolutePath } from "../../env/files/paths.ts";
import { envFiles, envFilesIn, workingDirectory } from "../system/env-files.ts";
import { addressOf, type Place, placesInEnvironment } from "./addresses.ts";
import { commonServer, doubtAbout, type ProjectServer, projectServer } from "./project-server.ts";
import { StandIn } from "./stand-in.ts";

/** `named` is the address that the client means, and `server` the place of its server. */
export type Destination = { readonly named: Place; readonly server: Place };

export class TreeUrl {
  /** The server of the first process, as far as is known at the start. */
  readonly main: Place;
  private readonly standIn: StandIn;
  /** Other programs may load the files unseen. */
  private readonly hasOwnFiles: boolean;
  private readonly checkedFolders: Set<string> = new Set();
  /** The first address that the URL has led to. */
  private firstAddress: string | null = null;
  /** Null once it has been used, or if nothing is guessed. */
  private say: ((text: string) => void) | null;

  /** `say` is null if `REDIS_URL` is set already, or stays unset. */
  constructor(
    env: NodeJS.ProcessEnv,
    isKept: (place: Place) => boolean,
    say: ((text: string) => void) | null,
  ) {
    const files = say === null ? [] : envFiles();
    const own = say === null ? undefined : projectServer(files, [], env);
    const common = say === null || own ? undefined : commonServer(workingDirectory());
    const fallback = placesInEnvironment(env)[0] ?? {};
    this.main = own?.place ?? (common && isKept(common) ? common : fallback);
    this.standIn = new StandIn(this.main, fallback);
    this.hasOwnFiles = own !== undefined;
    this.say = say;
    this.check(workingDirectory());
    for (const { path } of files) this.check(absolutePath(path, ".."));
  }

  /** For a client that has dialed an address of its own. */
  at(place: Place): Destination {
    return { named: place, server: this.standIn.serverAt(place) };
  }

  /** For a Node process in `folder` that has dialed the URL. */
  ofMember(own: ProjectServer | undefined, folder: string): Destination {
    this.check(folder);
    const isOpen = !own || (!own.isLoaded && addressOf(own.place) === addressOf(this.main));
    return this.noted(isOpen ? this.ofStandIn() : this.at(own.place));
  }

  ofOtherProgram(): Destination {
    return this.noted(this.hasOwnFiles ? this.at(this.main) : this.ofStandIn());
  }

  private ofStandIn(): Destination {
    return { server: this.standIn.serverOfUrl(), named: this.standIn.place };
  }

  private noted(destination: Destination): Destination {
    this.firstAddress ??= addressOf(destination.server);
    if (this.firstAddress !== addressOf(destination.server))
      this.advise("REDIS_URL leads to different servers, according to each process's .env files");
    return destination;
  }

  private check(folder: string): void {
    if (this.say === null || this.checkedFolders.has(folder)) return;
    this.checkedFolders.add(folder);
    const doubt = doubtAbout(envFilesIn(folder));
    if (doubt !== null) this.advise(doubt);
  }

  private advise(reason: string): void {
    this.say?.(
      `${reason}. Add --keep-env, so that the application sets REDIS_URL itself. But then ` +
        "redis-cli, other programs and native clients, such as Bun's own and GLIDE, reach the " +
        "real server at that URL.",
    );
    this.say = null;
  }
}
