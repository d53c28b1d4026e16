import java.io.*;
import java.security.*;
import java.security.cert.*;
import java.security.cert.Certificate;
import java.security.spec.PKCS8EncodedKeySpec;
import java.util.*;
import javax.net.ssl.*;

/**
 * Writes key stores, and asks the key manager that Apache ZooKeeper uses (X509Util) which key it
 * would present.
 *
 * Each line of the input is a store: its file, its type, and its entries, separated by spaces. An
 * entry is a certificate and its private key in Base64, separated by a comma; without a key, it is
 * a trusted certificate. Each line of the output has the certificates that a server and a client
 * would present, in Base64; "none" if there is none.
 */
public class JavaKeyStores {
  static final char[] PASSWORD = "secret".toCharArray();

  public static void main(String[] args) throws Exception {
    BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
    for (String line; (line = input.readLine()) != null; ) {
      String[] parts = line.split(" ");
      KeyStore store = KeyStore.getInstance(parts[1]);
      store.load(null, null);
      for (int at = 2; at < parts.length; at++) add(store, "entry" + at, parts[at].split(","));
      try (OutputStream file = new FileOutputStream(parts[0])) {
        store.store(file, PASSWORD);
      }

      KeyManagerFactory factory = KeyManagerFactory.getInstance("PKIX");
      factory.init(store, PASSWORD);
      X509KeyManager manager = (X509KeyManager) factory.getKeyManagers()[0];
      String[] types = {"EC", "RSA"};
      String server = manager.chooseServerAlias("EC", null, null);
      String client = manager.chooseClientAlias(types, null, null);
      if (server == null) server = manager.chooseServerAlias("RSA", null, null);
      System.out.println(encode(manager, server) + " " + encode(manager, client));
    }
  }

  static void add(KeyStore store, String alias, String[] entry) throws Exception {
    InputStream der = new ByteArrayInputStream(Base64.getDecoder().decode(entry[0]));
    Certificate certificate = CertificateFactory.getInstance("X.509").generateCertificate(der);
    if (entry.length == 1) {
      store.setCertificateEntry(alias, certificate);
      return;
    }

    PrivateKey key =
        KeyFactory.getInstance(certificate.getPublicKey().getAlgorithm())
            .generatePrivate(new PKCS8EncodedKeySpec(Base64.getDecoder().decode(entry[1])));
    store.setKeyEntry(alias, key, PASSWORD, new Certificate[] {certificate});
  }

  static String encode(X509KeyManager manager, String alias) throws Exception {
    if (alias == null) return "none";
    return Base64.getEncoder().encodeToString(manager.getCertificateChain(alias)[0].getEncoded());
  }
}
