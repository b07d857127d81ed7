import { FRAME_MAX_BYTES } from "@kvs/env/internal";

/** The version of the protocol that this package speaks. */
export const PROTOCOL_VERSION = 1;
/** The port of a server whose URL names none. */
export const DEFAULT_PORT = 5000;
/** The path at which clients open connections. */
export const WIRE_PATH = "/v1";
/** The database of a URL that names none. */
export const DEFAULT_DATABASE = "default";

/** The longest frame: one largest batch and its envelope. The network refuses longer ones. */
export const FRAME_BYTES_MAX: number = FRAME_MAX_BYTES;
/** Messages in one frame: more would keep the event loop busy for longer than 10 ms. */
export const FRAME_MESSAGES_MAX = 4096;
/** A frame this long is sent without waiting for the end of the turn: larger ones gain nothing. */
export const FRAME_TARGET_BYTES: number = 256 << 10;
/** Nesting within a frame, documents excluded: the grammar needs 4, the rest is for later fields. */
export const WIRE_DEPTH_MAX = 16;
/** The longest first frame. A client gets little memory before its handshake. */
export const HELLO_BYTES_MAX: number = 16 << 10;
/** The longest message with all members of a cluster: a hundred of them take a fifth of it. */
export const MEMBERS_BYTES_MAX: number = 256 << 10;

/** Operations of one batch, documents of one `insertMany`: some 30 MB of objects when decoded. */
export const BATCH_OPERATIONS_MAX = 100_000;
/** The longest time to live: 34 years. A sum with any timestamp stays a safe integer. */
export const TTL_MS_MAX: number = 2 ** 40;

/**
 * Texts and bytes in one filter, together: as much as the longest document. What a query takes on the wire is at
 * most twice that.
 */
export const QUERY_BYTES_MAX: number = 16 << 20;
/** Values of a query on the wire: the 100,000 of a filter, and the lists and objects of 10,000 conditions. */
export const QUERY_VALUES_MAX = 250_000;
/**
 * The nesting depth of a query: each of the 100 levels of a filter may take two, and a document to compare with 100
 * more.
 */
export const QUERY_DEPTH_MAX = 310;

/** Items of one step of a cursor: their objects take a few ms to make. */
export const CURSOR_BATCH_MAX = 10_000;
/** Items a client asks for at once unless told otherwise. */
export const CURSOR_BATCH_DEFAULT = 500;
/** A step ends with the item that reaches this: it bounds the memory that a slow reader holds on the server. */
export const CURSOR_BATCH_BYTES: number = 1 << 20;
/** Open cursors of one connection: each pins old versions. */
export const CURSORS_MAX = 100;
/** The server closes a cursor that is idle for this long, as MongoDB closes that of a driver. */
export const CURSOR_IDLE_MS = 1_800_000;

/** Open transactions of one connection: each holds locks, and its writes in memory. */
export const TRANSACTIONS_MAX = 1000;
/** The number of a transaction is this plus the serial of its BEGIN_AHEAD. The numbers that a server gives stay below. */
export const AHEAD_NUMBERS_FROM: number = 2 ** 48;
/** The default idle time after which a transaction is rolled back. */
export const TRANSACTION_TIMEOUT_MS = 60_000;
/** The longest idle timeout that a transaction may request. */
export const TRANSACTION_TIMEOUT_MS_MAX = 3_600_000;

/** The default timeout of a request. */
export const REQUEST_TIMEOUT_MS = 10_000;
/** The longest deadline that a request carries: 24 days, the limit of a timer. */
export const REQUEST_TIMEOUT_MS_MAX: number = 2 ** 31 - 1;
/** The server closes a connection that sends no HELLO for this long. */
export const HANDSHAKE_TIMEOUT_MS = 10_000;
/** A client pings a server that has been silent for this long. */
export const HEARTBEAT_MS = 5000;
/** A client closes the connection if its ping is unanswered for this long. */
export const HEARTBEAT_TIMEOUT_MS = 5000;
/** The server closes a connection that sends nothing, not even a heartbeat, for this long. */
export const IDLE_TIMEOUT_MS = 60_000;
/** Texts of an error on the wire are cut to this many characters. */
export const ERROR_TEXT_MAX = 4096;
