// The twin of `memory.rs`: fills chunks and walks through them.

// Each work-item fills a chunk of `part`, from its chunk `task.y` on. The part begins at chunk `task.z` of the memory.
__kernel void fill(__global uint16 *part, uint8 key, uint4 task) {
  uint item = get_global_id(0);
  if (item >= task.x) return;
  __global uint16 *chunk = part + (size_t)(task.y + item) * CHUNK_BLOCKS;
  uint16 last = seeded(key, STREAM_CHUNKS, task.z + task.y + item, 0u);
  chunk[0] = last;
  for (uint at = 1; at < CHUNK_BLOCKS; at++) {
    last = chacha(last + chunk[last.s0 % at]);
    chunk[at] = last;
  }
  for (uint i = 0; i < REWRITES * CHUNK_BLOCKS; i++) {
    uint at = i % CHUNK_BLOCKS;
    last = chacha(last + chunk[last.s0 % CHUNK_BLOCKS]) ^ chunk[at];
    chunk[at] = last;
  }
}

#define PART __global const uint16 *

// The leaves of a tree: the first halves of the last states of `task.x` walks. `nodes` has twice as many digests,
// and each part has `task.y` chunks.
__kernel void walk(
  PART p0, PART p1, PART p2, PART p3, PART p4, PART p5, PART p6, PART p7, __global uint8 *nodes, uint8 key, uint4 task
) {
  uint item = get_global_id(0);
  if (item >= task.x) return;
  uint16 state = seeded(key, STREAM_WALKS, item, 0u);
  for (uint i = 0; i < READS; i++) {
    uint chunk = state.s0 % (8 * task.y), number = chunk / task.y;
    PART lower = number < 2 ? (number == 0 ? p0 : p1) : (number == 2 ? p2 : p3);
    PART upper = number < 6 ? (number == 4 ? p4 : p5) : (number == 6 ? p6 : p7);
    PART part = number < 4 ? lower : upper;
    state = chacha(state + part[(size_t)(chunk % task.y) * CHUNK_BLOCKS + state.s1 % CHUNK_BLOCKS]);
  }
  nodes[task.x + item] = state.lo;
}
