export { BoundedQueue } from "./bounded-queue.ts";
export {
  type ByteStream,
  type LocalListenOptions,
  type LocalListener,
  type StreamConnectOptions,
  type StreamHandlers,
  type StreamListenOptions,
} from "./byte-stream.ts";
export { type CancelSignal, CancelSource } from "./cancel-signal.ts";
export { type Cipher, type CipherMessage, type Ciphers } from "./ciphers.ts";
export { type Clock, type Timer, sleep } from "./clock.ts";
export {
  type CompressionMethod,
  type CompressionThread,
  type Compressor,
  type Compressors,
  type StandardCompressor,
} from "./compressors.ts";
export { type DataKeys } from "./data-keys.ts";
export {
  type Disk,
  type DiskErrorCode,
  type DiskReader,
  type DiskSpace,
  type File,
  type FileLock,
  type FileStat,
  type OpenOptions,
} from "./disk.ts";
export { type Environment, type ProcessMemory } from "./environment.ts";
export { type Hashes } from "./hashes.ts";
export {
  type KeyContext,
  type KeyProvider,
  type KeyProviderErrorCode,
  type WrappedKey,
} from "./key-provider.ts";
export { type CompressibleRange } from "./frame-pieces.ts";
export {
  type ErrorDetails,
  KvsError,
  type KvsErrorOptions,
  type Outcome,
  isKvsError,
} from "./kvs-error.ts";
export { type LastId } from "./last-id.ts";
export { ManyFields } from "./many-fields.ts";
export { type CacheEntry, FairCache } from "./fair-cache.ts";
export { IndexCaches } from "./index-caches.ts";
export { MemoryBudget, type QueueName } from "./memory-budget.ts";
export { MemoryDisk } from "./memory-disk.ts";
export { Mutex } from "./mutex.ts";
export { type Reservation } from "./reservation.ts";
export {
  type Arrival,
  type CertificateChain,
  type ClientTls,
  type CloseReason,
  type ConnectOptions,
  type Connection,
  type ConnectionHandlers,
  type BodyAllowance,
  type HttpBodyStream,
  type HttpHandler,
  type HttpRequest,
  type HttpRequestOptions,
  type HttpResponse,
  type UnreadBody,
  type ListenOptions,
  type Listener,
  type Network,
  type NetworkErrorCode,
  type PeerIdentity,
  type ProxiedClient,
  type ServerTls,
  type TlsCredentials,
} from "./network.ts";
export { type Random, type Seed, createRandom } from "./random.ts";
export { SHORTCUTS, type Shortcut, type ShortcutName, type Shortcuts } from "./shortcuts.ts";
export {
  type Span,
  type SpanAttributes,
  type SpanKind,
  type SpanParent,
  type Tracer,
} from "./span.ts";
export { type Sliced, type Soon, atOnce } from "./steps.ts";
export { type TestHooks } from "./test-hooks.ts";
export { type TimeZones } from "./time-zones.ts";
export { TurnBudget } from "./turn-budget.ts";
export { EngineTurns, type Turns } from "./turns.ts";
export { type Trace, type TraceFields, type TraceLevel } from "./trace.ts";
export { type ValueSource } from "./value-source.ts";
