/* The steps of drivers.rig.ts with libmongoc. */
#include <mongoc/mongoc.h>
#include <stdio.h>
#include <stdlib.h>

static bson_error_t error;

static void require(bool has_succeeded) {
  if (has_succeeded) return;
  fprintf(stderr, "%s\n", error.message);
  exit(1);
}

static void print_field(const char *label, const bson_t *document, const char *path) {
  bson_iter_t root, field;
  require(bson_iter_init(&root, document) && bson_iter_find_descendant(&root, path, &field));
  printf("%s %s\n", label, bson_iter_utf8(&field, NULL));
}

static void insert(mongoc_collection_t *orders, const char *id, const bson_t *options) {
  bson_t *order = BCON_NEW("_id", BCON_UTF8(id), "total", BCON_INT32(5));
  require(mongoc_collection_insert_one(orders, order, options, NULL, &error));
  bson_destroy(order);
}

static void print_change(mongoc_change_stream_t *changes) {
  const bson_t *change;
  while (!mongoc_change_stream_next(changes, &change))
    require(!mongoc_change_stream_error_document(changes, &error, NULL));
  print_field("change", change, "documentKey._id");
}

int main(void) {
  mongoc_init();
  mongoc_uri_t *uri = mongoc_uri_new_with_error(getenv("MONGODB_URL"), &error);
  require(uri != NULL);
  /* By default, a client without a pool does not wait for an election. */
  mongoc_uri_set_option_as_bool(uri, MONGOC_URI_SERVERSELECTIONTRYONCE, false);
  mongoc_client_t *client = mongoc_client_new_from_uri(uri);
  mongoc_collection_t *orders = mongoc_client_get_collection(client, "default", "c");
  printf("version %s\n", mongoc_get_version());

  insert(orders, "first", NULL);
  bson_t *filter = BCON_NEW("total", "{", "$gt", BCON_INT32(3), "}");
  mongoc_cursor_t *cursor = mongoc_collection_find_with_opts(orders, filter, NULL, NULL);
  const bson_t *found;
  bool is_found = mongoc_cursor_next(cursor, &found);
  require(!mongoc_cursor_error(cursor, &error) && is_found);
  print_field("read", found, "_id");

  mongoc_change_stream_t *changes = mongoc_collection_watch(orders, bson_new(), NULL);
  mongoc_client_session_t *session = mongoc_client_start_session(client, NULL, &error);
  require(session != NULL);
  bson_t *in_session = bson_new();
  require(mongoc_client_session_append(session, in_session, &error));
  require(mongoc_client_session_start_transaction(session, NULL, &error));
  insert(orders, "transaction", in_session);
  require(mongoc_client_session_commit_transaction(session, NULL, &error));
  print_change(changes);

  puts("waiting");
  fflush(stdout);
  getchar();
  insert(orders, "failover", NULL);
  print_change(changes);
  return 0;
}
