import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { readClientConfiguration } from "./client-configuration.ts";

function loginWith(line: string) {
  const directory = mkdtempSync(join(tmpdir(), "zoetrope-client-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));

  const jaas = join(directory, "jaas.conf");
  const file = join(directory, "client.cfg");
  writeFileSync(jaas, 'Client { DigestLoginModule required username="a" password="b"; };');
  writeFileSync(file, `java.security.auth.login.config=${jaas}\n${line}`);
  return readClientConfiguration(file).clientOptions.sasl;
}

test.for(["zookeeper.sasl.client=true", "zookeeper.request.timeout=3000"])(
  "a file of zkCli may have %s",
  (line) => {
    expect(loginWith(line)).toEqual({ username: "a", password: "b" });
  },
);

/** The TLS keys of Apache ZooKeeper 3.10's ZKConfig, which has each for clients and for quorums. */
const TLS_SETTINGS = [
  ...["keyStore", "client.keyStore", "trustStore", "server.trustStore"].flatMap((store) =>
    ["location=a", "password=b", "passwordPath=c", "type=PEM"].map((rest) => `${store}.${rest}`),
  ),
  "protocol=TLSv1.3",
  "enabledProtocols=TLSv1.3",
  "ciphersuites=TLS_AES_128_GCM_SHA256",
  "context.supplier.class=",
  "hostnameVerification=true",
  "clientHostnameVerification=true",
  "allowReverseDnsLookup=false",
  "crl=false",
  "ocsp=false",
  "clientAuth=need",
  "handshakeDetectionTimeoutMillis=5000",
];

test.for([
  ...TLS_SETTINGS.flatMap((setting) => [setting, `quorum.${setting}`]),
  "authProvider=x509",
  "sslProvider=JDK",
])("a file of zkCli may have zookeeper.ssl.%s", (setting) => {
  expect(() => loginWith(`zookeeper.ssl.${setting}`)).not.toThrow();
});

test.for(["ocsp=true", "context.supplier.class=a.B", "authProvider=mine"])(
  "zookeeper.ssl.%s asks for a protection that is missing",
  (setting) => {
    expect(() => loginWith(`zookeeper.ssl.${setting}`)).toThrow("is not supported");
  },
);

test("zookeeper.sasl.client=false turns authentication off", () => {
  expect(loginWith("zookeeper.sasl.client=false")).toBeUndefined();
});

test.for(["zookeeper.sasl.client=yes", "zookeeper.client.secured=true"])(
  "%s is rejected",
  (line) => {
    expect(() => loginWith(line)).toThrow("is wrong");
  },
);
