// The twin of `block.rs`. A block is a `uint16`.

#define QUARTER_ROUNDS \
  a += b; d = rotate(d ^ a, (uint4)(16u)); \
  c += d; b = rotate(b ^ c, (uint4)(12u)); \
  a += b; d = rotate(d ^ a, (uint4)(8u)); \
  c += d; b = rotate(b ^ c, (uint4)(7u));

uint16 chacha(uint16 block) {
  uint4 a = block.s0123, b = block.s4567, c = block.s89ab, d = block.scdef;
  for (uint i = 0; i < 4; i++) {
    QUARTER_ROUNDS
    b = b.yzwx; c = c.zwxy; d = d.wxyz;
    QUARTER_ROUNDS
    b = b.wxyz; c = c.zwxy; d = d.yzwx;
  }
  return (uint16)(a, b, c, d) + block;
}

uint16 seeded(uint8 key, uint stream, uint number, uint counter) {
  uint4 constants = (uint4)(0x61707865u, 0x3320646eu, 0x79622d32u, 0x6b206574u);
  return chacha((uint16)(constants, key, (uint4)(counter, 0u, number, stream)));
}
