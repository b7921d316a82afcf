"""Kafka's wire format, driven by the message schemas in a kafka-clients jar.

A message is a dictionary with the schema's field names. Bytes are Latin-1 strings, so that messages are valid JSON.
"""

import functools
import gzip
import io
import json
import re
import struct
import zipfile
from pathlib import Path
from typing import Any

type Struct = dict[str, Any]

NUMBERS = {"bool": "?", "int8": "b", "int16": "h", "uint16": "H", "int32": "i", "int64": "q", "float64": "d"}
NO_UUID = "0" * 32
COMPRESSIONS = ["none", "gzip", "snappy", "lz4", "zstd"]
LOG_APPEND_TIME, TRANSACTIONAL, CONTROL = 8, 16, 32


@functools.cache
def within(versions: str, version: int) -> bool:
    """Whether a range such as `3+`, `0-7` or `none` includes the version."""
    if versions == "none":
        return False
    low, _, high = versions.replace("+", "-999").partition("-")
    return int(low) <= version <= int(high or low)


def varint(number: int) -> bytes:
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def read_varint(source: io.BytesIO) -> int:
    byte = source.read(1)[0]
    return byte if byte < 128 else byte & 127 | read_varint(source) << 7


def read(source: io.BytesIO, layout: str) -> tuple[Any, ...]:
    return struct.unpack(">" + layout, source.read(struct.calcsize(">" + layout)))


class Layout:
    """One version of one request or response."""

    def __init__(self, schema: Struct, version: int) -> None:
        self.key: int = schema["apiKey"]
        self.version = version
        self.flexible = within(schema["flexibleVersions"], version)
        self.common = {common["name"]: common["fields"] for common in schema.get("commonStructs", [])}
        self.root = {"type": schema["name"], "fields": schema["fields"]}

    def children(self, field: Struct) -> list[Struct] | None:
        """The fields that a structure has in this version, or None if `field` is not a structure."""
        fields = field.get("fields") or self.common.get(field["type"].removeprefix("[]"))
        return fields and [child for child in fields if within(child["versions"], self.version)]

    def nullable(self, field: Struct) -> bool:
        return within(field.get("nullableVersions", "none"), self.version)

    def default(self, field: Struct) -> Any:
        kind, text = field["type"], str(field.get("default", ""))
        if text == "null" and self.nullable(field):
            return None
        if kind.startswith("[]"):
            return []
        if kind in NUMBERS:
            return text.lower() == "true" if kind == "bool" else int(text or "0", 0)
        if children := self.children(field):
            return {child["name"]: self.default(child) for child in children}
        return NO_UUID if kind == "uuid" else text

    def prune(self, value: Any, field: Struct | None = None) -> Any:
        """Removes the fields that this version does not have."""
        field = field or self.root
        children = self.children(field)
        if children is None or value is None:
            return value
        if isinstance(value, list):
            return [self.prune(item, field) for item in value]
        return {c["name"]: self.prune(value[c["name"]], c) for c in children if c["name"] in value}

    def length(self, length: int, kind: str) -> bytes:
        return varint(length + 1) if self.flexible else struct.pack(">h" if kind == "string" else ">i", length)

    def encode(self, value: Any, field: Struct) -> bytes:
        """Encodes a value. Tagged fields are left out, because only brokers set them in requests."""
        kind = field["type"]
        if kind in NUMBERS:
            return struct.pack(">" + NUMBERS[kind], value)
        if kind == "uuid":
            return bytes.fromhex(value)
        if kind.startswith("[]") or kind in ("string", "bytes", "records"):
            if value is None:
                assert self.nullable(field), f"{field['name']} cannot be null in version {self.version}"
                return self.length(-1, kind)
            if kind.startswith("[]"):
                element = {**field, "type": kind[2:], "nullableVersions": "none"}
                return self.length(len(value), kind) + b"".join(self.encode(item, element) for item in value)
            if kind == "records":
                data = b"".join(map(encode_batch, value))
            else:
                data = value.encode("utf-8" if kind == "string" else "latin-1")
            return self.length(len(data), kind) + data
        if value is None:
            return b"\xff"
        children = [child for child in self.children(field) or [] if "tag" not in child]
        data = b"".join(self.encode(value.get(child["name"], self.default(child)), child) for child in children)
        return b"\x01" * self.nullable(field) + data + b"\x00" * self.flexible

    def decode(self, source: io.BytesIO, field: Struct) -> Any:
        kind = field["type"]
        if kind in NUMBERS:
            return read(source, NUMBERS[kind])[0]
        if kind == "uuid":
            return source.read(16).hex()
        if kind.startswith("[]") or kind in ("string", "bytes", "records"):
            length = read_varint(source) - 1 if self.flexible else read(source, "h" if kind == "string" else "i")[0]
            if length < 0:
                return None
            if kind.startswith("[]"):
                element = {**field, "type": kind[2:], "nullableVersions": "none"}
                return [self.decode(source, element) for _ in range(length)]
            data = source.read(length)
            return (
                decode_batches(data) if kind == "records" else data.decode("utf-8" if kind == "string" else "latin-1")
            )
        if self.nullable(field) and read(source, "b")[0] < 0:
            return None
        children = self.children(field) or []
        value = {c["name"]: self.default(c) if "tag" in c else self.decode(source, c) for c in children}
        tagged = {int(child["tag"]): child for child in children if "tag" in child}
        for _ in range(read_varint(source) if self.flexible else 0):
            tag = read_varint(source)
            content = io.BytesIO(source.read(read_varint(source)))
            if tag in tagged:
                value[tagged[tag]["name"]] = self.decode(content, tagged[tag])
        return value


class Codec:
    def __init__(self, jar: Path) -> None:
        with zipfile.ZipFile(jar) as archive:
            self.schemas = {
                Path(name).stem: json.loads(re.sub(rb"(?m)^\s*//.*$", b"", archive.read(name)))
                for name in archive.namelist()
                if re.fullmatch(r"common/message/\w+(Request|Response)\.json", name)
            }
            errors = archive.read("org/apache/kafka/common/protocol/Errors.class")
        # The class file has the names of the errors in the order of their codes, from -1 on.
        names = [m[2][: m[1][0]].decode() for m in re.finditer(rb"(?s)\x01\x00(.)([A-Z][A-Z_]{3,})", errors)]
        names = [name for name in names if "_" in name or name == "NONE"]
        self.errors = dict(enumerate(names[names.index("UNKNOWN_SERVER_ERROR") :], -1))
        assert self.errors[90] == "PRODUCER_FENCED", "cannot read the names of the errors from this jar"
        self.apis = {s["apiKey"]: n.removesuffix("Request") for n, s in self.schemas.items() if s["type"] == "request"}

    def prune(self, api: str, version: int, request: Struct) -> Struct:
        pruned: Struct = Layout(self.schemas[api + "Request"], version).prune(request)
        return pruned

    def encode(self, api: str, version: int, client: str, request: Struct) -> bytes:
        layout = Layout(self.schemas[api + "Request"], version)
        header = struct.pack(">hhih", layout.key, version, layout.key, len(client)) + client.encode()
        frame = header + b"\x00" * layout.flexible + layout.encode(request, layout.root)
        return struct.pack(">i", len(frame)) + frame

    def decode(self, api: str, version: int, frame: bytes) -> Struct:
        layout = Layout(self.schemas[api + "Response"], version)
        source = io.BytesIO(frame)
        (correlation_id,) = read(source, "i")
        source.read(layout.flexible and api != "ApiVersions")
        response: Struct = layout.decode(source, layout.root)
        if correlation_id != layout.key or source.read():
            raise ValueError(f"a response to {api} has the wrong correlation id or length")
        return response


def crc_entry(crc: int) -> int:
    for _ in range(8):
        crc = crc >> 1 ^ 0x82F63B78 * (crc & 1)
    return crc


CRC_TABLE = [crc_entry(byte) for byte in range(256)]


def crc32c(data: bytes) -> int:
    crc = 0xFFFFFFFF
    for byte in data:
        crc = CRC_TABLE[(crc ^ byte) & 255] ^ crc >> 8
    return crc ^ 0xFFFFFFFF


def signed(number: int) -> bytes:
    return varint(number << 1 ^ number >> 63)


def read_signed(source: io.BytesIO) -> int:
    number = read_varint(source)
    return number >> 1 ^ -(number & 1)


def sized(text: str | None) -> bytes:
    return signed(-1) if text is None else signed(len(text)) + text.encode("latin-1")


def read_sized(source: io.BytesIO) -> str | None:
    length = read_signed(source)
    return None if length < 0 else source.read(length).decode("latin-1")


def encode_batch(batch: Struct) -> bytes:
    """Encodes a batch of message format 2. Only `Items`, its records, is required."""
    times = [item["Timestamp"] for item in batch["Items"]]
    body = b""
    for index, item in enumerate(batch["Items"]):
        headers = item.get("Headers", [])
        record = b"\x00" + signed(times[index] - times[0]) + signed(index * batch.get("OffsetStep", 1))
        record += sized(item["Key"]) + sized(item["Value"]) + signed(len(headers))
        record += b"".join(sized(name) + sized(value) for name, value in headers)
        body += signed(len(record)) + record
    compressed = batch.get("Compression") == "gzip"
    producer = batch.get("ProducerId", -1), batch.get("ProducerEpoch", -1), batch.get("Sequence", -1)
    newest = batch.get("MaxTimestamp", max(times))
    flags = batch.get("Flags", 0) | compressed
    checked = struct.pack(">hiqqqhii", flags, len(times) - 1, times[0], newest, *producer, len(times))
    checked += gzip.compress(body, mtime=0) if compressed else body
    crc = crc32c(checked) ^ batch.get("WrongCrc", False)
    return struct.pack(">qiibI", batch.get("BaseOffset", 0), len(checked) + 9, -1, 2, crc) + checked


def decode_batches(data: bytes) -> list[Struct]:
    """Decodes whole batches, and ignores a partial one at the end, as clients do."""
    batches = []
    while len(data) >= 12 and len(data) >= (end := 12 + struct.unpack_from(">i", data, 8)[0]):
        source = io.BytesIO(data[:end])
        names = "BaseOffset Size LeaderEpoch Magic Crc Flags LastOffsetDelta Timestamp MaxTimestamp ProducerId"
        names += " ProducerEpoch Sequence Count"
        batch = dict(zip(names.split(), read(source, "qiibIhiqqqhii"), strict=True))
        batch["WrongCrc"] = batch.pop("Crc") != crc32c(data[21:end])
        batch["Compression"] = COMPRESSIONS[batch["Flags"] & 7]
        del batch["Size"]  # It depends on the compressor.
        if batch["Compression"] == "gzip":
            source = io.BytesIO(gzip.decompress(source.read()))
        if batch["Compression"] in ("none", "gzip"):  # The standard library has no others.
            batch["Items"] = [decode_record(source, batch) for _ in range(batch["Count"])]
        batches.append(batch)
        data = data[end:]
    return batches


def decode_record(source: io.BytesIO, batch: Struct) -> Struct:
    read_signed(source)
    source.read(1)
    record = {
        "Timestamp": batch["Timestamp"] + read_signed(source),
        "Offset": batch["BaseOffset"] + read_signed(source),
    }
    record |= {"Key": read_sized(source), "Value": read_sized(source)}
    record["Headers"] = [[read_sized(source), read_sized(source)] for _ in range(read_signed(source))]
    if batch["Flags"] & CONTROL:
        record["Value"] = record["Value"][:2]  # The rest is the coordinator's epoch.
    return record
