/**
 * Schemes of logins that the operator adds with JavaScript modules, in place of Java's
 * AuthenticationProvider classes.
 */
import { ConfigError, type Place } from "../config-error.ts";

/** The default export of a module that `authProvider.N` names. */
export interface AuthProvider {
  /** The scheme in `addAuthInfo` and in ACLs. */
  readonly scheme: string;
  /**
   * The identities that these credentials prove, such as a user and its groups. An ACL entry
   * matches one that equals its id. The login fails if there are none, or if this throws. All
   * clients wait while it runs, and a promise is not awaited.
   */
  authenticate(credentials: Buffer, client: { readonly host: string }): readonly string[];
}

/** Returns the default export of the module in a file. */
export type LoadModule = (file: string) => unknown;

const BUILT_IN = ["world", "auth", "super", "ip", "digest", "sasl", "x509", "ensemble"];

/** By scheme. @throws ConfigError, and errors of `load` */
export function loadAuthProviders(
  files: readonly string[],
  load: LoadModule,
): ReadonlyMap<string, AuthProvider> {
  const providers = new Map<string, AuthProvider>();
  for (const file of files) {
    const provider = load(file) as Partial<AuthProvider> | null | undefined;
    const place: Place = { file, line: null };
    const { scheme, authenticate } = provider ?? {};
    if (typeof authenticate !== "function" || authenticate.constructor.name === "AsyncFunction") {
      throw new ConfigError(
        place,
        "authenticate",
        null,
        "a default export with this function, which must not be async",
      );
    }
    if (
      typeof scheme !== "string" ||
      !/^[\w-]+$/.test(scheme) ||
      BUILT_IN.includes(scheme) ||
      providers.has(scheme)
    ) {
      throw new ConfigError(place, "scheme", String(scheme), "a word that names no other scheme");
    }
    providers.set(scheme, provider as AuthProvider);
  }
  return providers;
}
