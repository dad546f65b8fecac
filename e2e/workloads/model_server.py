"""Streams tokens of a language model. Like llama.cpp, it opens its port at once and answers 503 while it loads."""

import os
import signal
import sys
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any

TOKENS = 12
loaded: dict[str, Any] = {}


def load() -> None:
    from transformers import AutoModelForCausalLM, AutoTokenizer

    tokenizer = AutoTokenizer.from_pretrained("/model")
    loaded.update(tokenizer=tokenizer, model=AutoModelForCausalLM.from_pretrained("/model"))


class Handler(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        self.send_response(200 if loaded else 503)
        self.send_header("Content-Type", "text/event-stream")
        self.end_headers()
        if not loaded or self.path == "/health":
            return
        ids = loaded["tokenizer"]("The capital of France is", return_tensors="pt").input_ids
        for _ in range(TOKENS):
            ids = loaded["model"].generate(ids, max_new_tokens=1, pad_token_id=0)
            self.wfile.write(f"data: {loaded['tokenizer'].decode(ids[0, -1])!r}\n\n".encode())
        self.wfile.write(f"data: version {os.environ['VERSION']}\n\n".encode())


signal.signal(signal.SIGTERM, lambda *_: sys.exit())
threading.Thread(target=load, daemon=True).start()
ThreadingHTTPServer(("", 8080), Handler).serve_forever()
