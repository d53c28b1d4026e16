import { expect, test } from "vitest";
import { DerError } from "./der.ts";
import { subjectOf } from "./x509-subject.ts";

/**
 * Certificates made by openssl, with their names as Java 17's X500Principal.getName prints them.
 */
const CERTIFICATES: readonly (readonly [name: string, base64: string])[] = [
  [
    "1.2.840.113549.1.9.1=#16056140622e63," +
      String.raw`CN=a\=b \#c\; \<d\> \"e\" \\f é\ ,OU=eng+UID=u1,O=Org\, Inc,ST=CA,C=US`,
    "MIICXzCCAgWgAwIBAgIUNQdm8Z+6xt6rKgd9oNzjhyK+pUMwCgYIKoZIzj0EAwIwgYQxCzAJBgNVBAYTAlVTMQsw" +
      "CQYDVQQIDAJDQTERMA8GA1UECgwIT3JnLCBJbmMxHjAKBgNVBAsMA2VuZzAQBgoJkiaJk/IsZAEBDAJ1MTEfMB0G" +
      "A1UEAwwWYT1iICNjOyA8ZD4gImUiIFxmIMOpIDEUMBIGCSqGSIb3DQEJARYFYUBiLmMwHhcNMjYxMjE4MDQyODAy" +
      "WhcNMjYxMjIwMDQyODAyWjCBhDELMAkGA1UEBhMCVVMxCzAJBgNVBAgMAkNBMREwDwYDVQQKDAhPcmcsIEluYzEe" +
      "MAoGA1UECwwDZW5nMBAGCgmSJomT8ixkAQEMAnUxMR8wHQYDVQQDDBZhPWIgI2M7IDxkPiAiZSIgXGYgw6kgMRQw" +
      "EgYJKoZIhvcNAQkBFgVhQGIuYzBZMBMGByqGSM49AgEGCCqGSM49AwEHA0IABN/EL47XskUdjXd43iN3cqTjp6qd" +
      "Zi1KaanXG+q1UmwxMjmlI1trpYIgnwrOEgDlfycNg3UtcsFhpBjYxh4YnCqjUzBRMB0GA1UdDgQWBBT/+htMrjrR" +
      "qj1FXuAl29FYYY2lpTAfBgNVHSMEGDAWgBT/+htMrjrRqj1FXuAl29FYYY2lpTAPBgNVHRMBAf8EBTADAQH/MAoG" +
      "CCqGSM49BAMCA0gAMEUCIAYEXUfB30eyuusNB9Zqi1JBI6nEaRBGfM8FeJmIx94FAiEA8TEMPfyAQXC4hTvbvcA6" +
      "KljnP3Rcyym4D3PNwBA3cxg=",
  ],
  [
    String.raw`CN=\#x,2.5.4.5=#13023132,L=\ lead\ ,DC=example,DC=org`,
    "MIICBjCCAa2gAwIBAgIUPLYk3QZK18tki//MDm+FCEzKxo8wCgYIKoZIzj0EAwIwWTETMBEGCgmSJomT8ixkARkW" +
      "A29yZzEXMBUGCgmSJomT8ixkARkWB2V4YW1wbGUxDzANBgNVBAcMBiBsZWFkIDELMAkGA1UEBRMCMTIxCzAJBgNV" +
      "BAMMAiN4MB4XDTI2MTIxODA0MjgwMloXDTI2MTIyMDA0MjgwMlowWTETMBEGCgmSJomT8ixkARkWA29yZzEXMBUG" +
      "CgmSJomT8ixkARkWB2V4YW1wbGUxDzANBgNVBAcMBiBsZWFkIDELMAkGA1UEBRMCMTIxCzAJBgNVBAMMAiN4MFkw" +
      "EwYHKoZIzj0CAQYIKoZIzj0DAQcDQgAECtZEj6XGGHreHSegAl8pr8JL+ltncmcRCt4tkgfApuqzGYYcfxRwS1Ze" +
      "swDnwW3nrMdVQkRevS+eg3NPZYfDB6NTMFEwHQYDVR0OBBYEFGJjjGBN2zPirnPLzmz6PIxFEE9mMB8GA1UdIwQY" +
      "MBaAFGJjjGBN2zPirnPLzmz6PIxFEE9mMA8GA1UdEwEB/wQFMAMBAf8wCgYIKoZIzj0EAwIDRwAwRAIgMH+TEJT0" +
      "5RUhn1fTJbYJVAyJup/1wmR72zME/BVDxVICIENtVPlVffNxahJMpraovE1+HWZaY+t+k2TS6gQMilpH",
  ],
];

test("a certificate's subject has the same text as in Java, because ACLs are compared as text", () => {
  for (const [name, base64] of CERTIFICATES) {
    expect(subjectOf(Buffer.from(base64, "base64"))).toBe(name);
  }
});

test("bytes that are not a certificate cause an error", () => {
  const whole = Buffer.from(CERTIFICATES[0]![1], "base64");
  for (const bytes of [Buffer.alloc(0), whole.subarray(0, 100), Buffer.from("3003020101", "hex")]) {
    expect(() => subjectOf(bytes)).toThrow(DerError);
  }
});
