import java.nio.file.Files;
import java.nio.file.Path;
import java.util.StringJoiner;
import org.apache.lucene.analysis.Analyzer;
import org.apache.lucene.analysis.en.EnglishAnalyzer;
import org.apache.lucene.analysis.standard.StandardAnalyzer;
import org.apache.lucene.document.Document;
import org.apache.lucene.document.Field;
import org.apache.lucene.document.TextField;
import org.apache.lucene.index.DirectoryReader;
import org.apache.lucene.index.IndexWriter;
import org.apache.lucene.index.IndexWriterConfig;
import org.apache.lucene.index.NoMergePolicy;
import org.apache.lucene.queryparser.classic.QueryParser;
import org.apache.lucene.search.IndexSearcher;
import org.apache.lucene.search.Query;
import org.apache.lucene.search.ScoreDoc;
import org.apache.lucene.store.ByteBuffersDirectory;

/**
 * Lucene's side of lucene.rig.ts. The arguments are "english" or "standard", a file of documents, and a file of queries.
 *
 * <p>A document is a line with a title, a tab and a body, and its number counts from 0. A query is a line with Lucene's syntax, and
 * after a tab the numbers of the documents that KVS has found. For each query it prints one line of JSON: its own top ten, and its
 * scores for those of KVS.
 */
public class LuceneRanking {
  public static void main(String[] args) throws Exception {
    Analyzer analyzer = args[0].equals("english") ? new EnglishAnalyzer() : new StandardAnalyzer();
    var directory = new ByteBuffersDirectory();
    // A merge could change the order of the documents.
    var config = new IndexWriterConfig(analyzer).setMergePolicy(NoMergePolicy.INSTANCE).setRAMBufferSizeMB(256);
    try (var writer = new IndexWriter(directory, config)) {
      for (String line : Files.readAllLines(Path.of(args[1]))) {
        String[] fields = line.split("\t", -1);
        var document = new Document();
        document.add(new TextField("title", fields[0], Field.Store.NO));
        document.add(new TextField("body", fields[1], Field.Store.NO));
        writer.addDocument(document);
      }
    }
    var searcher = new IndexSearcher(DirectoryReader.open(directory));
    for (String line : Files.readAllLines(Path.of(args[2]))) {
      String[] parts = line.split("\t");
      Query query = new QueryParser("body", analyzer).parse(parts[0]);
      var top = new StringJoiner(",");
      for (ScoreDoc hit : searcher.search(query, 10).scoreDocs) top.add("{\"_id\":" + hit.doc + ",\"score\":" + hit.score + "}");
      var scores = new StringJoiner(",");
      for (int at = 1; at < parts.length; at++) {
        var explanation = searcher.explain(query, Integer.parseInt(parts[at]));
        scores.add(explanation.isMatch() ? explanation.getValue().toString() : "-1");
      }
      System.out.println("{\"top\":[" + top + "],\"scoresOfOurs\":[" + scores + "]}");
    }
  }
}
