/**
 * A super user for the AdminServer's restricted commands. The password is not ASCII, since headers
 * are bytes.
 */
export const SUPER_LOGIN = "super:sécret";
export const SUPER_DIGEST = "super:Y5UkJihOzqZqUzGiQmNsB9v6Ko0=";
export const SUPER_SETTING = `DigestAuthenticationProvider.superDigest=${SUPER_DIGEST}`;
export const SUPER_HEADERS = {
  authorization: Buffer.from(`digest ${SUPER_LOGIN}`).toString("latin1"),
};
