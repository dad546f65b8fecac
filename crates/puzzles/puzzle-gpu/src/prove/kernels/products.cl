// The twin of `products.rs`: seeded matrices of 8-bit factors, four in a word, and their product.
//
// The matrices are stored by words: first the first word of all rows, then the second. So neighbours read and write
// neighbouring words.

// Each work-item writes one block of one row. `matrix` has `task.y` rows of stream `task.z`.
__kernel void expand(__global uint *matrix, uint8 key, uint4 task) {
  uint item = get_global_id(0);
  if (item >= task.x) return;
  uint row = item % task.y, counter = item / task.y;
  uint words[16];
  vstore16(seeded(key, task.z, row, counter), 0, words);
  for (uint i = 0; i < 16; i++) {
    matrix[(16 * counter + i) * task.y + row] = words[i];
  }
}

// Each work-item multiplies four rows with eight columns. `rows` and `products` have `task.y` rows.
__kernel void multiply(
  __global const uint4 *rows, __global const uint8 *columns, __global int8 *products, uint8 key, uint4 task
) {
  uint item = get_global_id(0);
  if (item >= task.x) return;
  uint width = COLUMNS / 8, row = item / width, column = item % width;
  int8 a = (int8)(0), b = a, c = a, d = a;
  for (uint word = 0; word < FACTORS / 4; word++) {
    uint4 row_words = rows[word * (task.y / 4) + row];
    uint8 column_words = columns[word * width + column];
#pragma unroll
    for (uint left = 0; left < 32; left += 8) {
      int4 of_rows = as_int4(row_words << left) >> 24;
      int8 of_columns = as_int8(column_words << left) >> 24;
      a += of_rows.x * of_columns;
      b += of_rows.y * of_columns;
      c += of_rows.z * of_columns;
      d += of_rows.w * of_columns;
    }
  }
  uint at = 4 * row * width + column;
  products[at] = a;
  products[at + width] = b;
  products[at + 2 * width] = c;
  products[at + 3 * width] = d;
}

// The leaves of a tree: the digests of `task.x` rows of products. `nodes` has twice as many digests.
__kernel void hash_rows(__global const uint16 *products, __global uint8 *nodes, uint8 key, uint4 task) {
  uint row = get_global_id(0);
  if (row >= task.x) return;
  uint8 state = SHA_START;
  for (uint block = 0; block < COLUMNS / 16; block++) {
    state = compress(state, products[row * (COLUMNS / 16) + block]);
  }
  nodes[task.x + row] = finish_hash(state, COLUMNS / 16);
}
