// SHA-256, and the trees of its digests. A digest is a `uint8` of big-endian words.

__constant uint ROUND_CONSTANTS[64] = {
  0x428a2f98u, 0x71374491u, 0xb5c0fbcfu, 0xe9b5dba5u, 0x3956c25bu, 0x59f111f1u, 0x923f82a4u, 0xab1c5ed5u,
  0xd807aa98u, 0x12835b01u, 0x243185beu, 0x550c7dc3u, 0x72be5d74u, 0x80deb1feu, 0x9bdc06a7u, 0xc19bf174u,
  0xe49b69c1u, 0xefbe4786u, 0x0fc19dc6u, 0x240ca1ccu, 0x2de92c6fu, 0x4a7484aau, 0x5cb0a9dcu, 0x76f988dau,
  0x983e5152u, 0xa831c66du, 0xb00327c8u, 0xbf597fc7u, 0xc6e00bf3u, 0xd5a79147u, 0x06ca6351u, 0x14292967u,
  0x27b70a85u, 0x2e1b2138u, 0x4d2c6dfcu, 0x53380d13u, 0x650a7354u, 0x766a0abbu, 0x81c2c92eu, 0x92722c85u,
  0xa2bfe8a1u, 0xa81a664bu, 0xc24b8b70u, 0xc76c51a3u, 0xd192e819u, 0xd6990624u, 0xf40e3585u, 0x106aa070u,
  0x19a4c116u, 0x1e376c08u, 0x2748774cu, 0x34b0bcb5u, 0x391c0cb3u, 0x4ed8aa4au, 0x5b9cca4fu, 0x682e6ff3u,
  0x748f82eeu, 0x78a5636fu, 0x84c87814u, 0x8cc70208u, 0x90befffau, 0xa4506cebu, 0xbef9a3f7u, 0xc67178f2u,
};

#define SHA_START (uint8)( \
  0x6a09e667u, 0xbb67ae85u, 0x3c6ef372u, 0xa54ff53au, 0x510e527fu, 0x9b05688cu, 0x1f83d9abu, 0x5be0cd19u)
#define RIGHT(x, bits) rotate(x, 32u - bits)

// The message schedule moves through a vector, since an array would be kept in the card's memory.
uint8 compress(uint8 state, uint16 words) {
  uint8 s = state;
  for (uint i = 0; i < 64; i++) {
    uint t = s.s7 + ROUND_CONSTANTS[i] + words.s0 + (RIGHT(s.s4, 6u) ^ RIGHT(s.s4, 11u) ^ RIGHT(s.s4, 25u))
      + ((s.s4 & s.s5) ^ (~s.s4 & s.s6));
    uint u = (RIGHT(s.s0, 2u) ^ RIGHT(s.s0, 13u) ^ RIGHT(s.s0, 22u))
      + ((s.s0 & s.s1) ^ (s.s0 & s.s2) ^ (s.s1 & s.s2));
    s = (uint8)(t + u, s.s0, s.s1, s.s2, s.s3 + t, s.s4, s.s5, s.s6);
    uint next = words.s0 + words.s9 + (RIGHT(words.s1, 7u) ^ RIGHT(words.s1, 18u) ^ (words.s1 >> 3))
      + (RIGHT(words.se, 17u) ^ RIGHT(words.se, 19u) ^ (words.se >> 10));
    words = (uint16)(words.s1234, words.s5678, words.s9abc, (uint4)(words.sd, words.se, words.sf, next));
  }
  return state + s;
}

// The last block of a message of so many whole blocks.
uint8 finish_hash(uint8 state, uint blocks) {
  uint16 padding = (uint16)(0u);
  padding.s0 = 0x80000000u;
  padding.sf = 512u * blocks;
  return compress(state, padding);
}

// Computes the level of a tree that has `task.x` nodes from the level below. `nodes` has 4 * `task.x` digests.
__kernel void hash_pairs(__global uint8 *nodes, uint8 key, uint4 task) {
  uint item = get_global_id(0);
  if (item >= task.x) return;
  uint node = task.x + item;
  nodes[node] = finish_hash(compress(SHA_START, (uint16)(nodes[2 * node], nodes[2 * node + 1])), 1u);
}
