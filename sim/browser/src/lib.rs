//! Trial as a WebAssembly module. The page sends requests through `ask`, and receives results through two callbacks.
//! `trial::playground` defines the requests.
//!
//! 1. The page allocates a buffer with `room`, writes its request there in UTF-8, and calls `ask`.
//! 2. `tell` delivers progress, and returns non-zero to continue. `end` delivers the response, or the message of a
//!    panic.
//! 3. A text that is passed to a callback is valid only during that call.

#![cfg(target_family = "wasm")]

use std::sync::Once;

#[link(wasm_import_module = "page")]
unsafe extern "C" {
    safe fn tell(at: *const u8, length: usize) -> u32;
    safe fn end(at: *const u8, length: usize, is_broken: u32);
}

/// Allocates a buffer of `length` bytes for a request. [`ask`] frees it.
#[unsafe(no_mangle)]
pub extern "C" fn room(length: usize) -> *mut u8 {
    let room: Box<[u8]> = vec![0; length].into();
    Box::into_raw(room).cast()
}

/// Handles the request in a buffer that [`room`] allocated, and frees the buffer.
///
/// # Safety
/// `at` and `length` must describe a buffer from [`room`] that has not been passed to `ask` before.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn ask(at: *mut u8, length: usize) {
    static ONCE: Once = Once::new();
    ONCE.call_once(|| {
        std::panic::set_hook(Box::new(|info| {
            let said = info.to_string();
            end(said.as_ptr(), said.len(), 1);
        }));
    });
    // SAFETY: `room` allocated this buffer with this length, and only this call frees it.
    let question = unsafe { Box::from_raw(std::ptr::slice_from_raw_parts_mut(at, length)) };
    let answer = trial::playground::answer(&String::from_utf8_lossy(&question), &mut |told| {
        let told = told.to_string();
        tell(told.as_ptr(), told.len()) != 0
    });
    let answer = answer.to_string();
    end(answer.as_ptr(), answer.len(), 0);
}
