// Writes tar and zip files. The system's programs differ between Linux and macOS, and would record owners and times.

export interface ArchiveEntry {
  /** ASCII, maximum 100 characters. */
  readonly path: string;
  readonly data: Uint8Array<ArrayBuffer>;
  readonly isProgram?: boolean;
}

const COMPRESSION = { library: "libdeflate", level: 6 } as const;
const TAR_BLOCK = 512;
/** 1 January 1980, the first date of the zip format, in each format's encoding. */
const DATE = { tar: 315_532_800, zip: 0x21 };
const REGULAR_FILE = 0o100000;

const modeOf = ({ isProgram }: ArchiveEntry): number => (isProgram ? 0o755 : 0o644);

export function tarGz(entries: readonly ArchiveEntry[]): Uint8Array {
  const blocks = entries.flatMap((entry) => {
    const padding = Buffer.alloc(-entry.data.length & (TAR_BLOCK - 1));
    return [tarHeader(entry), entry.data, padding];
  });
  return Bun.gzipSync(Buffer.concat([...blocks, Buffer.alloc(2 * TAR_BLOCK)]), COMPRESSION);
}

function tarHeader(entry: ArchiveEntry): Buffer {
  const octal = (value: number, bytes: number) => `${value.toString(8).padStart(bytes - 1, "0")}\0`;
  const header = Buffer.alloc(TAR_BLOCK);
  header.write(entry.path, 0);
  header.write(octal(modeOf(entry), 8), 100);
  header.write(octal(0, 8) + octal(0, 8), 108); // user and group
  header.write(octal(entry.data.length, 12), 124);
  header.write(octal(DATE.tar, 12), 136);
  header.write(" ".repeat(8), 148); // the checksum counts its own field as spaces
  header.write("0", 156); // a regular file
  header.write("ustar\u000000", 257);
  const checksum = header.reduce((sum, byte) => sum + byte, 0);
  header.write(octal(checksum, 7), 148);
  return header;
}

export function zip(entries: readonly ArchiveEntry[]): Uint8Array {
  const files: Buffer[] = [];
  const directory: Buffer[] = [];
  let offset = 0;
  for (const entry of entries) {
    const name = Buffer.from(entry.path);
    const deflated = Bun.deflateSync(entry.data, COMPRESSION);
    const description = Buffer.concat([
      uint16s(20, 0, 8, 0, DATE.zip), // needs version 2.0, no flags, deflate, time, date
      uint32s(Bun.hash.crc32(entry.data), deflated.length, entry.data.length),
      uint16s(name.length, 0), // no extra field
    ]);
    const file = Buffer.concat([uint32s(0x04034b50), description, name, deflated]);
    files.push(file);
    directory.push(
      uint32s(0x02014b50),
      uint16s(0x0314), // made on Unix, so readers apply the mode
      description,
      uint16s(0, 0, 0, 0, REGULAR_FILE | modeOf(entry)), // comment, disk, attributes
      uint32s(offset),
      name,
    );
    offset += file.length;
  }
  const listing = Buffer.concat(directory);
  return Buffer.concat([
    ...files,
    listing,
    uint32s(0x06054b50),
    uint16s(0, 0, entries.length, entries.length), // one disk
    uint32s(listing.length, offset),
    uint16s(0), // no comment
  ]);
}

// Zip is little-endian, as are all processors of Bun.
const uint16s = (...values: number[]): Buffer => Buffer.from(Uint16Array.from(values).buffer);
const uint32s = (...values: number[]): Buffer => Buffer.from(Uint32Array.from(values).buffer);
