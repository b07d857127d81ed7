/**
 * A pointer to a cached page's bytes, which begin at `u8[base]`. The arrays cover a whole chunk of
 * frames. Reuse one view for page after page, so that reading a page allocates nothing.
 *
 * A view is valid until the next call that may load or evict a page. Use it within one turn of the
 * event loop, and point it again after each such call.
 */
export class PageView {
  /** The block of memory that contains the page, as bytes. The page starts at offset `base`. */
  u8: Uint8Array = NOTHING_U8;
  /**
   * The memory of `u8`, viewed as 16-bit words (`u16`) and 32-bit words (`u32`), in the machine's
   * byte order (little-endian).
   */
  u16: Uint16Array = NOTHING_U16;
  u32: Uint32Array = NOTHING_U32;
  /** Offset of the page in `u8`; a multiple of the page size. */
  base = 0;

  /** Creates a view of a page that has its own buffer. Intended for tests and inspection tools. */
  static of(bytes: Uint8Array): PageView {
    const view = new PageView();
    view.u8 = new Uint8Array(bytes.buffer);
    view.u16 = new Uint16Array(bytes.buffer);
    view.u32 = new Uint32Array(bytes.buffer);
    view.base = bytes.byteOffset;
    return view;
  }
}

const NOTHING_U8 = new Uint8Array(0);
const NOTHING_U16 = new Uint16Array(0);
const NOTHING_U32 = new Uint32Array(0);
