/**
 * Loads the login schemes that an operator adds. Where Apache ZooKeeper takes the name of a Java
 * class (AuthenticationProvider), `authProvider.N` here takes the path of a JavaScript module.
 */
import { ConfigError, type Place } from "../config-error.ts";

/** The default export of a module that `authProvider.N` names. */
export interface AuthProvider {
  /** The scheme in `addAuthInfo` and in ACLs. */
  readonly scheme: string;
  /**
   * Returns the identities that these credentials prove, such as a user and its groups. An ACL
   * entry matches if its id equals one of them. The login fails if there are none, or if this
   * function throws. All clients wait while it runs, and a promise is not awaited.
   */
  authenticate(credentials: Buffer, client: { readonly host: string }): readonly string[];
}

/** Returns the default export of the module in a file. */
export type LoadModule = (file: string) => unknown;

const BUILT_IN = ["world", "auth", "super", "ip", "digest", "sasl", "x509", "ensemble"];

/**
 * @returns the providers by their schemes
 * @throws ConfigError if a module is no provider, and errors of `load`
 */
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
        "the module's default export to have a function authenticate that is not async",
      );
    }

    const isNewScheme =
      typeof scheme === "string" &&
      /^[\w-]+$/.test(scheme) &&
      !BUILT_IN.includes(scheme) &&
      !providers.has(scheme);
    if (!isNewScheme) {
      throw new ConfigError(
        place,
        "scheme",
        String(scheme),
        "a name of letters, digits, _ and - that no other scheme has",
      );
    }

    providers.set(scheme, provider as AuthProvider);
  }
  return providers;
}
