"""The reader of lines that the JavaScript peers and the benchmarks share."""

import json
import subprocess

import install

ECHO = """
const { Readable } = require("stream")
const { readLines } = require(process.argv[1])
const bytes = [...require("fs").readFileSync(0)].map((byte) => Buffer.of(byte))
const stream = Readable.from(bytes, { objectMode: false, highWaterMark: 1 })
Array.fromAsync(readLines(stream), (line) => JSON.parse(line))
  .then((messages) => process.stdout.write(JSON.stringify(messages)))
"""
"""Passes its input through the reader in single bytes, so that characters are cut too."""


def test_only_a_newline_ends_a_message() -> None:
    texts = ["line\u2028separator", "paragraph\u2029separator", "next\x85line \U0001f33f"]
    messages = [{"type": "post", "text": text} for text in texts]
    lines = "\n".join(json.dumps(message, ensure_ascii=False) for message in messages)
    command = [install.NODE, "--eval", ECHO, install.SOURCE / "lines.js"]
    for end in ("", "\n"):
        echoed = subprocess.check_output(command, input=(lines + end).encode())
        assert json.loads(echoed) == messages
