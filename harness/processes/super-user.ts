/**
 * The super user of the servers under test, whom ACLs do not restrict. Tests need it for reconfig
 * and for the AdminServer's restricted commands.
 */

/** The password is not ASCII, to test that HTTP headers are treated as bytes. */
export const SUPER_LOGIN = "super:sécret";

/** The user, and the SHA-1 of the login in base64. */
export const SUPER_DIGEST = "super:Y5UkJihOzqZqUzGiQmNsB9v6Ko0=";

/** The line of zoo.cfg that makes this user the super user. */
export const SUPER_SETTING = `DigestAuthenticationProvider.superDigest=${SUPER_DIGEST}`;

/** The HTTP headers with which the super user logs in at the AdminServer. */
export const SUPER_HEADERS = {
  authorization: Buffer.from(`digest ${SUPER_LOGIN}`).toString("latin1"),
};
