import com.mongodb.MongoClient;
import com.mongodb.MongoClientURI;
import com.mongodb.client.model.Filters;
import com.mongodb.client.model.changestream.ChangeStreamDocument;
import java.io.FileInputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyFactory;
import java.security.KeyStore;
import java.security.cert.Certificate;
import java.security.cert.CertificateFactory;
import java.security.spec.PKCS8EncodedKeySpec;
import java.util.Base64;
import java.util.Date;
import java.util.jar.JarFile;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;
import org.bson.Document;

/** The steps of drivers.rig.ts with the Java driver. Version 3.6 has no transactions. */
public class Orders {
  public static void main(String[] arguments) throws Exception {
    SSLContext.setDefault(tlsContext());
    try (var client = new MongoClient(new MongoClientURI(System.getenv("MONGODB_URL")));
        var jar = new JarFile(System.getProperty("java.class.path"))) {
      var orders = client.getDatabase("default").getCollection("java");
      System.out.println("version " + jar.getManifest().getMainAttributes().getValue("Bundle-Version"));

      orders.insertOne(new Document("_id", "first").append("at", new Date()));
      var found = orders.find(Filters.lt("at", new Date(Long.MAX_VALUE))).first();
      System.out.println("read " + found.get("_id"));

      var changes = orders.watch().iterator();
      orders.insertOne(new Document("_id", "second"));
      var change = changes.next();
      printChange(change);

      System.out.println("waiting");
      System.in.read();
      orders.insertOne(new Document("_id", "failover"));
      // This version cannot resume by itself, because it first tries to close the cursor on the dead node.
      printChange(orders.watch().resumeAfter(change.getResumeToken()).iterator().next());
    }
  }

  static void printChange(ChangeStreamDocument<Document> change) {
    System.out.println("change " + change.getFullDocument().get("_id"));
  }

  static SSLContext tlsContext() throws Exception {
    var pem = Files.readString(Path.of(System.getenv("KEY_FILE")));
    var encoded = Base64.getMimeDecoder().decode(pem.replaceAll("-----[A-Z ]+-----", ""));
    var key = KeyFactory.getInstance("EC").generatePrivate(new PKCS8EncodedKeySpec(encoded));
    var password = new char[0];
    var store = KeyStore.getInstance("JKS");
    store.load(null, null);
    store.setCertificateEntry("authority", certificate("AUTHORITY_FILE"));
    store.setKeyEntry("client", key, password, new Certificate[] {certificate("CERTIFICATE_FILE")});
    var keys = KeyManagerFactory.getInstance(KeyManagerFactory.getDefaultAlgorithm());
    keys.init(store, password);
    var trust = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
    trust.init(store);
    var context = SSLContext.getInstance("TLS");
    context.init(keys.getKeyManagers(), trust.getTrustManagers(), null);
    return context;
  }

  static Certificate certificate(String variable) throws Exception {
    try (var file = new FileInputStream(System.getenv(variable))) {
      return CertificateFactory.getInstance("X.509").generateCertificate(file);
    }
  }
}
