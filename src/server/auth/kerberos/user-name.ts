import { shortName } from "../../config/keys/auth-to-local.ts";
import type { KerberosLogin } from "../../config/security/kerberos-login.ts";

/**
 * The name of a principal in ACLs: its short name by the rules, with host and realm unless they are to be removed
 * (SaslServerCallbackHandler). If no rule applies, the whole principal.
 */
export function userName(principal: string, login: KerberosLogin): string {
  const [, name, host, realm] = /^([^/@]+)(?:\/([^/@]+))?@([^/@]+)$/.exec(principal) ?? [];
  if (name === undefined || realm === undefined) return principal;
  const parts = host === undefined ? [realm, name] : [realm, name, host];
  const short = shortName(parts, login.nameRules, login.defaultRealm);
  if (short === null) return principal;
  const withHost = host === undefined || login.removesHost ? short : `${short}/${host}`;
  return login.removesRealm ? withHost : `${withHost}@${realm}`;
}
