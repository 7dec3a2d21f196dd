// This is counter.c in Rust, without any crates. It uses the same arguments, commands
// and saved states, so the two programs can be members of the same group.
//
//   lib=$(pkg-config --variable=libdir etcdraft-member)
//   rustc --edition 2024 counter.rs -L "$lib" -C link-arg=-Wl,-rpath,"$lib"

use std::ffi::{CStr, CString, c_char, c_int, c_void};

type Opaque = *mut c_void; // a member or a stream

// These mirror the structs in <etcdraft/member.h>. We leave out the last fields if we do
// not need them.
#[repr(C)]
struct Command {
    data: *const i8,
    len: usize,
    index: u64,
    answer: Opaque,
}
#[repr(C)]
struct Outcome {
    error: c_int,
    why: *const c_char,
    data: *const i64,
    len: usize,
}
#[repr(C)]
struct Options {
    id: u64,
    dir: *const c_char,
    members: *const c_char,
    address: *const c_char,
    ctx: *mut i64,
    apply: unsafe extern "C" fn(*mut i64, &Command),
    save: unsafe extern "C" fn(*mut i64, Opaque) -> c_int,
    load: unsafe extern "C" fn(*mut i64, Opaque) -> c_int,
}

#[link(name = "etcdraft-member")]
unsafe extern "C" {
    fn etcdraft_member_options_size() -> usize;
    fn etcdraft_member_open(o: *const Options) -> Opaque;
    fn etcdraft_member_run(m: Opaque, ms: c_int) -> c_int;
    fn etcdraft_member_why(m: Opaque) -> *const c_char;
    fn etcdraft_member_close(m: Opaque);
    fn etcdraft_member_put(to: Opaque, data: *const c_void, len: usize) -> c_int;
    fn etcdraft_member_get(from: Opaque, data: *mut c_void, len: usize) -> c_int;
    fn etcdraft_member_write(
        m: Opaque,
        data: *const u8,
        len: usize,
        done: unsafe extern "C" fn(Opaque, &Outcome),
        ctx: Opaque,
    );
}

// These callbacks must not panic. To report an error, call etcdraft_member_fail.
unsafe extern "C" fn apply(count: *mut i64, c: &Command) {
    unsafe {
        *count = (*count).wrapping_add(i64::from(*c.data));
        etcdraft_member_put(c.answer, count.cast(), 8);
    }
}

unsafe extern "C" fn save(count: *mut i64, to: Opaque) -> c_int {
    unsafe { etcdraft_member_put(to, count.cast(), 8) }
}

unsafe extern "C" fn load(count: *mut i64, from: Opaque) -> c_int {
    unsafe { etcdraft_member_get(from, count.cast(), 8) }
}

unsafe extern "C" fn done(_: Opaque, r: &Outcome) {
    match r.error {
        0 => println!("{}", unsafe { *r.data }),
        _ => println!("{}", unsafe { CStr::from_ptr(r.why) }.to_string_lossy()),
    }
}

fn main() {
    let args: Vec<String> = std::env::args().collect();
    assert!(args.len() == 4, "usage: counter ID DIR MEMBERS");
    let id = args[1].parse().expect("ID is a number");
    let [dir, members] = [2, 3].map(|i| CString::new(args[i].as_str()).unwrap());
    let mut count = 0;
    unsafe {
        // The real struct has more options than we declared, so we allocate it all as zeros.
        let mut zeros = vec![0u64; etcdraft_member_options_size().div_ceil(8)];
        let o = zeros.as_mut_ptr().cast::<Options>();
        o.write(Options {
            id,
            dir: dir.as_ptr(),
            members: members.as_ptr(),
            address: std::ptr::null(),
            ctx: &mut count,
            apply,
            save,
            load,
        });
        let m = etcdraft_member_open(o);
        while etcdraft_member_run(m, 1000) == 0 {
            etcdraft_member_write(m, [1].as_ptr(), 1, done, std::ptr::null_mut());
        }
        eprintln!(
            "{}",
            CStr::from_ptr(etcdraft_member_why(m)).to_string_lossy()
        );
        etcdraft_member_close(m);
    }
    std::process::exit(1);
}
