export { type BlockCache } from "./block-cache.ts";
export { Centroids } from "./centroids.ts";
export { KMeans, type KMeansOptions } from "./k-means.ts";
export { type QuantizedQuery } from "./quantized.ts";
export { type Neighbor, TopK } from "./top-k.ts";
export { VectorMemory, type VectorMemoryOptions } from "./vector-memory.ts";
export { type Similarity, VectorSpace } from "./vector-space.ts";
