//! Trial as a WebAssembly module, for use in a web page. The page sends requests by calling the exported function
//! `ask`, and receives results through two callbacks. `sim/src/commands/playground/` defines the requests.
//!
//! 1. The page calls the exported function `room` to allocate a buffer. It writes its request into the buffer in UTF-8,
//!    and calls `ask`.
//! 2. The module reports progress through the callback `tell`, which returns non-zero to continue. The module passes
//!    the response, or the message of a panic, to the callback `end`.
//! 3. A text that is passed to a callback is valid only during that call.

#![cfg(target_family = "wasm")]

use std::sync::Once;

#[link(wasm_import_module = "page")]
unsafe extern "C" {
    safe fn tell(at: *const u8, length: usize) -> u32;
    safe fn end(at: *const u8, length: usize, is_broken: u32);
}

/// Allocates a buffer of `length` bytes in the WebAssembly module's memory, into which the web page writes a request.
/// The function that handles the request, [`ask`], frees the buffer.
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
    // SAFETY: the caller guarantees that `at` and `length` describe a buffer from the allocation function `room`. Only
    // this call frees that buffer.
    let question = unsafe { Box::from_raw(std::ptr::slice_from_raw_parts_mut(at, length)) };
    let answer = trial::internal::answer(&String::from_utf8_lossy(&question), &mut |told| {
        let told = told.to_string();
        tell(told.as_ptr(), told.len()) != 0
    });
    let answer = answer.to_string();
    end(answer.as_ptr(), answer.len(), 0);
}
