/** Converts names of cipher suites as used in Java (JSSE, IANA) to OpenSSL's names. */

export function isForTls13(name: string): boolean {
  return /^TLS_(AES|CHACHA20)_/.test(name);
}

/** OpenSSL's own names are returned unchanged. */
export function opensslCipher(name: string): string {
  if (isForTls13(name) || !name.startsWith("TLS_")) return name;
  const [exchange, cipher] = name.slice("TLS_".length).split("_WITH_");
  if (exchange === undefined || cipher === undefined) return name;
  const algorithm = cipher
    .replace(/^AES_(\d+)/, "AES$1")
    // OpenSSL's names omit CBC, and the hash of CHACHA20.
    .replace("_CBC_", "_")
    .replace(/^CHACHA20_POLY1305.*/, "CHACHA20-POLY1305")
    .replaceAll("_", "-");
  return exchange === "RSA" ? algorithm : `${exchange.replaceAll("_", "-")}-${algorithm}`;
}
