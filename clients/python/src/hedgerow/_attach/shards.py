"""Maps keys to shards, as the nodes do."""

import struct

from .._arguments import check_type

_MASK = 2**64 - 1
_PRIME_1 = 0x9E3779B185EBCA87
_PRIME_2 = 0xC2B2AE3D27D4EB4F
_PRIME_3 = 0x165667B19E3779F9
_PRIME_4 = 0x85EBCA77C2B2AE63
_PRIME_5 = 0x27D4EB2F165667C5


def shard_of(key: str, shard_count: int) -> int:
    check_type(str, key=key)
    return xxh64(key.encode()) % shard_count


def xxh64(data: bytes) -> int:
    """XXH64 with seed 0."""
    size = len(data)
    stripes_end, words_end = size - size % 32, size - size % 8
    state = (_hash_stripes(data[:stripes_end]) if stripes_end else _PRIME_5) + size
    for (word,) in struct.iter_unpack("<Q", data[stripes_end:words_end]):
        state = _rotate(state ^ _round(0, word), 27) * _PRIME_1 + _PRIME_4
    rest = data[words_end:]
    if len(rest) >= 4:
        state = _rotate(state ^ int.from_bytes(rest[:4], "little") * _PRIME_1, 23) * _PRIME_2 + _PRIME_3
        rest = rest[4:]
    for byte in rest:
        state = _rotate(state ^ byte * _PRIME_5, 11) * _PRIME_1
    state &= _MASK
    state = (state ^ state >> 33) * _PRIME_2 & _MASK
    state = (state ^ state >> 29) * _PRIME_3 & _MASK
    return state ^ state >> 32


def _hash_stripes(data: bytes) -> int:
    lanes = [_PRIME_1 + _PRIME_2, _PRIME_2, 0, -_PRIME_1]
    for words in struct.iter_unpack("<4Q", data):
        lanes = list(map(_round, lanes, words, strict=True))
    state = sum(map(_rotate, lanes, (1, 7, 12, 18), strict=True))
    for lane in lanes:
        state = (state ^ _round(0, lane)) * _PRIME_1 + _PRIME_4
    return state


def _round(lane: int, word: int) -> int:
    return _rotate(lane + word * _PRIME_2, 31) * _PRIME_1


def _rotate(value: int, bits: int) -> int:
    """Rotates the low 64 bits to the left. The other steps may therefore leave higher bits."""
    value &= _MASK
    return (value << bits | value >> 64 - bits) & _MASK
