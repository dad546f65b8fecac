;; A WASI command. The first byte of its input chooses what it does.
(module
  (import "wasi_snapshot_preview1" "fd_read" (func $read (param i32 i32 i32 i32) (result i32)))
  (import "wasi_snapshot_preview1" "fd_write" (func $write (param i32 i32 i32 i32) (result i32)))
  (import "wasi_snapshot_preview1" "proc_exit" (func $exit (param i32)))
  (import "wasi_snapshot_preview1" "random_get" (func $random (param i32 i32) (result i32)))
  (import "wasi_snapshot_preview1" "clock_time_get" (func $clock (param i32 i64 i32) (result i32)))
  (import "wasi_snapshot_preview1" "poll_oneoff" (func $poll (param i32 i32 i32 i32) (result i32)))
  (import "wasi_snapshot_preview1" "environ_sizes_get" (func $sizes (param i32 i32) (result i32)))
  (import "wasi_snapshot_preview1" "environ_get" (func $environ (param i32 i32) (result i32)))
  (memory (export "memory") 2)
  (table 1 funcref)
  (func $print (param $fd i32) (param $start i32) (param $length i32)
    (i32.store (i32.const 0) (local.get $start))
    (i32.store (i32.const 4) (local.get $length))
    (drop (call $write (local.get $fd) (i32.const 0) (i32.const 1) (i32.const 8))))
  (func $is (param i32) (result i32) (i32.eq (i32.load8_u (i32.const 1024)) (local.get 0)))
  (func $recurse (call $recurse))
  (func (export "_start") (local $length i32)
    (i32.store (i32.const 0) (i32.const 1024))
    (i32.store (i32.const 4) (i32.const 4096))
    (drop (call $read (i32.const 0) (i32.const 0) (i32.const 1) (i32.const 8)))
    (local.set $length (i32.load (i32.const 8)))
    ;; l: loops
    (if (call $is (i32.const 108)) (then (loop (br 0))))
    ;; h: loops over a slow call of the host, which takes hardly any fuel
    (if (call $is (i32.const 104)) (then (loop (drop (call $random (i32.const 0) (i32.const 131072))) (br 0))))
    ;; m, g: grow the memory and the table
    (if (call $is (i32.const 109)) (then (loop (drop (memory.grow (i32.const 1))) (br 0))))
    (if (call $is (i32.const 103)) (then (drop (table.grow (ref.null func) (i32.const 1000000)))))
    ;; t, s: trap, and overflow the stack
    (if (call $is (i32.const 116)) (then unreachable))
    (if (call $is (i32.const 115)) (then (call $recurse)))
    ;; o: writes without end
    (if (call $is (i32.const 111)) (then (loop (call $print (i32.const 1) (i32.const 1024) (i32.const 100)) (br 0))))
    ;; x: fails with its input
    (if (call $is (i32.const 120))
      (then (call $print (i32.const 2) (i32.const 1025) (i32.sub (local.get $length) (i32.const 1)))
        (call $exit (i32.const 255))))
    ;; v: writes its variables
    (if (call $is (i32.const 118))
      (then (drop (call $sizes (i32.const 16) (i32.const 20)))
        (drop (call $environ (i32.const 64) (i32.const 2048)))
        (call $print (i32.const 1) (i32.const 2048) (i32.load (i32.const 20)))
        (call $exit (i32.const 0))))
    ;; w: sleeps for an hour, and writes both clocks, random bytes and a NaN
    (if (call $is (i32.const 119))
      (then (i32.store (i32.const 144) (i32.const 1))
        (i64.store (i32.const 152) (i64.const 3600000000000))
        (drop (call $poll (i32.const 128) (i32.const 256) (i32.const 1) (i32.const 16)))
        (drop (call $clock (i32.const 0) (i64.const 0) (i32.const 2048)))
        (drop (call $clock (i32.const 1) (i64.const 0) (i32.const 2056)))
        (drop (call $random (i32.const 2064) (i32.const 8)))
        (f64.store (i32.const 2072) (f64.div (f64.load (i32.const 512)) (f64.load (i32.const 512))))
        (call $print (i32.const 1) (i32.const 2048) (i32.const 32))
        (return)))
    ;; Otherwise it writes its input.
    (call $print (i32.const 1) (i32.const 1024) (local.get $length))))
