import java.io.*;
import java.security.*;
import java.security.cert.*;
import java.util.*;
import javax.net.ssl.*;

/**
 * Judges certificate chains with the trust manager that Apache ZooKeeper builds (X509Util).
 *
 * Each line of the input is a case: the peer's role, its chain and the trust store, separated by
 * spaces. Both lists are certificates in Base64, separated by commas. Each line of the output is
 * "trusted", or the reason for a refusal.
 */
public class JavaTrust {
  public static void main(String[] args) throws Exception {
    BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
    for (String line; (line = input.readLine()) != null; ) {
      String[] parts = line.split(" ");
      try {
        judge(parts[0], parse(parts[1]), parse(parts[2]));
        System.out.println("trusted");
      } catch (CertificateException refusal) {
        System.out.println(String.valueOf(refusal.getMessage()).replace('\n', ' '));
      }
    }
  }

  static void judge(String role, X509Certificate[] chain, X509Certificate[] trusted)
      throws Exception {
    KeyStore store = KeyStore.getInstance("JKS");
    store.load(null, null);
    for (int i = 0; i < trusted.length; i++) store.setCertificateEntry("ca" + i, trusted[i]);

    PKIXBuilderParameters parameters = new PKIXBuilderParameters(store, new X509CertSelector());
    parameters.setRevocationEnabled(false);
    TrustManagerFactory factory = TrustManagerFactory.getInstance("PKIX");
    factory.init(new CertPathTrustManagerParameters(parameters));
    X509TrustManager manager = (X509TrustManager) factory.getTrustManagers()[0];

    // "UNKNOWN" is the key exchange that a handshake of TLS 1.3 names.
    if (role.equals("client")) manager.checkClientTrusted(chain, "UNKNOWN");
    else manager.checkServerTrusted(chain, "UNKNOWN");
  }

  static X509Certificate[] parse(String list) throws CertificateException {
    List<X509Certificate> certificates = new ArrayList<>();
    for (String base64 : list.split(",")) {
      InputStream der = new ByteArrayInputStream(Base64.getDecoder().decode(base64));
      certificates.add(
          (X509Certificate) CertificateFactory.getInstance("X.509").generateCertificate(der));
    }
    return certificates.toArray(new X509Certificate[0]);
  }
}
