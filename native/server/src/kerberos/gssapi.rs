//! Loads MIT's GSSAPI library, and wraps the functions that Zebu needs. RFC 2744 defines most of them.
//!
//! Each call passes pointers to values that outlive it, null where the RFC makes an argument optional, and handles
//! that the library has made and that only `Drop` releases. The comments on safety name only what goes beyond that.

#![expect(unsafe_code, reason = "the crates that wrap GSSAPI need its headers to build, and link to it")]

use bytes::Bytes;
use std::error::Error as _;
use std::ffi::{CStr, CString, c_char, c_int, c_void};
use std::ptr::{null, null_mut};
use std::slice;
use std::sync::LazyLock;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

const LIBRARY_FILE: &str = "libgssapi_krb5.so.2";

/// The object identifiers of the mechanism, and of two kinds of names, in DER.
const KERBEROS: Oid = Oid::new(b"\x2a\x86\x48\x86\xf7\x12\x01\x02\x02");
const PRINCIPAL_NAME: Oid = Oid::new(b"\x2a\x86\x48\x86\xf7\x12\x01\x02\x02\x01");
const HOST_BASED_NAME: Oid = Oid::new(b"\x2a\x86\x48\x86\xf7\x12\x01\x02\x01\x04");

const COMPLETE: u32 = 0;
const INTEGRITY_FLAG: u32 = 32;
const ANONYMITY_FLAG: u32 = 64;
const DEFAULT_LIFETIME: u32 = 0;
const DEFAULT_PROTECTION: u32 = 0;
const WITHOUT_ENCRYPTION: c_int = 0;
const MAJOR_STATUS: c_int = 1;
const MINOR_STATUS: c_int = 2;

/// Why there is no library.
#[derive(Clone, Debug, thiserror::Error)]
pub enum LibraryError {
    #[error(
        "can't load MIT's GSSAPI library ({0}); install the package libgssapi-krb5-2 on Debian and Ubuntu, or \
         krb5-libs on RHEL"
    )]
    Missing(String),
    #[error(
        "this program is linked statically, so it can't load {LIBRARY_FILE}; use the program for glibc, the Debian \
         package, or `cargo install`"
    )]
    Static,
    #[error("Zebu supports it only on Linux; use TLS certificates, or SASL with passwords")]
    System,
}

/// Why a function has failed, in the library's words.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct GssError(String);

impl GssError {
    /// Whether the caller's own ticket has expired. The major status is only a general failure then.
    pub(super) fn is_expiry(&self) -> bool {
        self.0 == "Ticket expired"
    }
}

type Handle = *mut c_void;

#[repr(C)]
struct Buffer {
    length: usize,
    value: *const u8,
}

impl Buffer {
    const EMPTY: Buffer = Buffer { length: 0, value: null() };

    fn of(bytes: &[u8]) -> Buffer {
        Buffer { length: bytes.len(), value: bytes.as_ptr() }
    }
}

#[repr(C)]
struct Oid {
    length: u32,
    elements: *const u8,
}

impl Oid {
    const fn new(der: &'static [u8]) -> Oid {
        Oid { length: der.len() as u32, elements: der.as_ptr() }
    }
}

#[repr(C)]
struct OidSet {
    count: usize,
    elements: *const Oid,
}

#[repr(C)]
struct StoreEntry {
    key: *const c_char,
    value: *const c_char,
}

#[repr(C)]
struct CredentialStore {
    count: u32,
    elements: *const StoreEntry,
}

/// Declares [`Library`] with a pointer to each function.
macro_rules! functions {
    ($(fn $name:ident($($argument:ident: $type:ty),* $(,)?) $(-> $result:ty)?;)*) => {
        /// The loaded library.
        pub struct Library {
            $($name: unsafe extern "C" fn($($argument: $type),*) $(-> $result)?,)*
            /// The pointers are valid as long as this is.
            _file: libloading::Library,
        }

        impl Library {
            fn open(file: &str) -> Result<Library, libloading::Error> {
                // SAFETY: The library's initializers have no preconditions, and the types are those of its headers.
                unsafe {
                    let file = libloading::Library::new(file)?;
                    Ok(Library { $($name: *file.get(stringify!($name).as_bytes())?,)* _file: file })
                }
            }
        }
    };
}

functions! {
    fn gss_import_name(minor: *mut u32, text: *const Buffer, kind: *const Oid, name: *mut Handle) -> u32;
    fn gss_canonicalize_name(minor: *mut u32, name: Handle, mechanism: *const Oid, full: *mut Handle) -> u32;
    fn gss_display_name(minor: *mut u32, name: Handle, text: *mut Buffer, kind: *mut *const Oid) -> u32;
    fn gss_release_name(minor: *mut u32, name: *mut Handle) -> u32;
    fn gss_acquire_cred_from(
        minor: *mut u32, name: Handle, lifetime: u32, mechanisms: *const OidSet, usage: c_int, store: *const CredentialStore,
        credential: *mut Handle, actual_mechanisms: *mut *const OidSet, actual_lifetime: *mut u32,
    ) -> u32;
    fn gss_release_cred(minor: *mut u32, credential: *mut Handle) -> u32;
    fn gss_init_sec_context(
        minor: *mut u32, credential: Handle, context: *mut Handle, target: Handle, mechanism: *const Oid, flags: u32,
        lifetime: u32, bindings: Handle, input: *const Buffer, actual_mechanism: *mut *const Oid, output: *mut Buffer,
        actual_flags: *mut u32, actual_lifetime: *mut u32,
    ) -> u32;
    fn gss_accept_sec_context(
        minor: *mut u32, context: *mut Handle, credential: Handle, input: *const Buffer, bindings: Handle,
        source: *mut Handle, mechanism: *mut *const Oid, output: *mut Buffer, flags: *mut u32, lifetime: *mut u32,
        delegated: *mut Handle,
    ) -> u32;
    fn gss_delete_sec_context(minor: *mut u32, context: *mut Handle, output: *mut Buffer) -> u32;
    fn gss_wrap(
        minor: *mut u32, context: Handle, encrypt: c_int, protection: u32, input: *const Buffer,
        is_encrypted: *mut c_int, output: *mut Buffer,
    ) -> u32;
    fn gss_unwrap(
        minor: *mut u32, context: Handle, input: *const Buffer, output: *mut Buffer, is_encrypted: *mut c_int,
        protection: *mut u32,
    ) -> u32;
    fn gss_display_status(
        minor: *mut u32, status: u32, kind: c_int, mechanism: *const Oid, position: *mut u32, text: *mut Buffer,
    ) -> u32;
    fn gss_release_buffer(minor: *mut u32, buffer: *mut Buffer) -> u32;

    // GSSAPI can't free a ticket cache. These are in libkrb5, which is loaded with it.
    fn krb5_init_context(context: *mut Handle) -> i32;
    fn krb5_cc_resolve(context: Handle, name: *const c_char, cache: *mut Handle) -> i32;
    fn krb5_cc_destroy(context: Handle, cache: Handle) -> i32;
    fn krb5_free_context(context: Handle);
}

/// What a credential is for.
#[derive(Clone, Copy)]
pub enum CredentialUsage {
    Initiate = 1,
    Accept = 2,
}

impl Library {
    /// Loads the library once. It is never unloaded.
    pub fn get() -> Result<&'static Library, LibraryError> {
        static LOADED: LazyLock<Result<Library, LibraryError>> = LazyLock::new(|| Library::load(LIBRARY_FILE));
        LOADED.as_ref().map_err(LibraryError::clone)
    }

    fn load(file: &str) -> Result<Library, LibraryError> {
        if !cfg!(target_os = "linux") {
            return Err(LibraryError::System);
        }
        if cfg!(target_feature = "crt-static") {
            return Err(LibraryError::Static);
        }
        Library::open(file).map_err(|error| {
            // The error itself only says which call has failed.
            let reason = error.source().unwrap_or(&error);
            LibraryError::Missing(reason.to_string())
        })
    }

    /// The name of a principal. It gets the default realm if it has none.
    pub fn principal(&'static self, text: &str) -> Result<Name, GssError> {
        let given = self.import(text, &PRINCIPAL_NAME)?;
        let mut full = Name { library: self, handle: null_mut() };
        // SAFETY: See the top of the file.
        self.call(|minor| unsafe { (self.gss_canonicalize_name)(minor, given.handle, &KERBEROS, &mut full.handle) })?;
        Ok(full)
    }

    /// The name of a service on a host. `krb5.conf` decides the realm, and whether the host is looked up in the DNS.
    pub fn service(&'static self, service: &str, host: &str) -> Result<Name, GssError> {
        self.import(&format!("{service}@{host}"), &HOST_BASED_NAME)
    }

    fn import(&'static self, text: &str, kind: &Oid) -> Result<Name, GssError> {
        let text = Buffer::of(text.as_bytes());
        let mut name = Name { library: self, handle: null_mut() };
        // SAFETY: See the top of the file.
        self.call(|minor| unsafe { (self.gss_import_name)(minor, &text, kind, &mut name.handle) })?;
        Ok(name)
    }

    /// The credential of `name`, or else of the ticket cache's owner. `places` says where the keys and tickets are.
    /// With a `client_keytab` among them, this asks the KDC.
    pub fn credential(
        &'static self,
        name: Option<&Name>,
        usage: CredentialUsage,
        places: &[(&CStr, &[u8])],
    ) -> Result<Credential, GssError> {
        let values = places.iter().map(|(_, value)| CString::new(*value)).collect::<Result<Vec<_>, _>>();
        let values = values.map_err(|_| GssError("the name of a file has a NUL character".into()))?;
        let mut entries = Vec::new();
        for ((key, _), value) in places.iter().zip(&values) {
            entries.push(StoreEntry { key: key.as_ptr(), value: value.as_ptr() });
        }

        let store = CredentialStore { count: entries.len() as u32, elements: entries.as_ptr() };
        let store = if entries.is_empty() { null() } else { &raw const store };
        let mechanism = KERBEROS;
        let mechanisms = OidSet { count: 1, elements: &mechanism };
        let name = name.map_or(null_mut(), |name| name.handle);
        let mut credential = Credential { library: self, handle: null_mut() };
        // SAFETY: The store points into `entries` and `values`, which outlive the call.
        self.call(|minor| unsafe {
            (self.gss_acquire_cred_from)(
                minor,
                name,
                DEFAULT_LIFETIME,
                &mechanisms,
                usage as c_int,
                store,
                &mut credential.handle,
                null_mut(),
                null_mut(),
            )
        })?;
        Ok(credential)
    }

    /// A new ticket cache in the memory of this process.
    pub fn memory_cache(&'static self) -> MemoryCache {
        static COUNT: AtomicU64 = AtomicU64::new(0);
        MemoryCache { library: self, name: format!("MEMORY:zebu-{}", COUNT.fetch_add(1, Relaxed)) }
    }

    /// Calls a function with a place for its minor status. Kerberos needs only one token for a context, so a request
    /// for another one is an error too.
    fn call(&self, function: impl FnOnce(&mut u32) -> u32) -> Result<(), GssError> {
        let mut minor = 0;
        let major = function(&mut minor);
        if major == COMPLETE {
            return Ok(());
        }

        // The minor status is the more precise one. Its details are kept for each thread, so they are read at once.
        let mut text = if minor == 0 { String::new() } else { self.describe(minor, MINOR_STATUS) };
        if matches!(text.as_str(), "" | "Success" | "Unknown error") {
            text = self.describe(major, MAJOR_STATUS);
        }
        Err(GssError(text))
    }

    /// Like `call`, for a function that also returns bytes.
    fn call_for_bytes(&self, function: impl FnOnce(&mut u32, &mut Buffer) -> u32) -> Result<Bytes, GssError> {
        let mut output = Output { library: self, buffer: Buffer::EMPTY };
        self.call(|minor| function(minor, &mut output.buffer))?;
        Ok(Bytes::copy_from_slice(output.bytes()))
    }

    /// The text may have a name from a ticket, and goes to the log. So it gets no control characters.
    fn describe(&self, status: u32, kind: c_int) -> String {
        let mut text = Output { library: self, buffer: Buffer::EMPTY };
        // SAFETY: If this fails, the buffer stays empty.
        unsafe { (self.gss_display_status)(&mut 0, status, kind, &KERBEROS, &mut 0, &mut text.buffer) };
        String::from_utf8_lossy(text.bytes()).replace(char::is_control, " ").trim().into()
    }
}

/// A buffer that the library fills.
struct Output<'a> {
    library: &'a Library,
    buffer: Buffer,
}

impl Output<'_> {
    fn bytes(&self) -> &[u8] {
        if self.buffer.value.is_null() {
            return &[];
        }
        // SAFETY: The library has allocated and written that many bytes.
        unsafe { slice::from_raw_parts(self.buffer.value, self.buffer.length) }
    }
}

impl Drop for Output<'_> {
    fn drop(&mut self) {
        // SAFETY: The buffer is empty, or the library has allocated it.
        unsafe { (self.library.gss_release_buffer)(&mut 0, &mut self.buffer) };
    }
}

/// The name of a principal or a service.
pub struct Name {
    library: &'static Library,
    handle: Handle,
}

impl Name {
    pub fn text(&self) -> Result<Bytes, GssError> {
        let Name { library, handle } = *self;
        // SAFETY: See the top of the file.
        library.call_for_bytes(|minor, text| unsafe { (library.gss_display_name)(minor, handle, text, null_mut()) })
    }
}

impl Drop for Name {
    fn drop(&mut self) {
        // SAFETY: The function accepts a null handle.
        unsafe { (self.library.gss_release_name)(&mut 0, &mut self.handle) };
    }
}

/// The keys or tickets of a principal.
pub struct Credential {
    library: &'static Library,
    handle: Handle,
}

// SAFETY: MIT's credentials belong to no thread, and each has a lock that the library takes while it uses it.
unsafe impl Send for Credential {}
// SAFETY: As above.
unsafe impl Sync for Credential {}

/// The start of a login.
pub struct Initiated {
    pub context: Context,
    /// The token with the ticket.
    pub token: Bytes,
    /// How long the ticket remains valid.
    pub lifetime: Duration,
}

/// A valid ticket.
pub struct AcceptedTicket {
    pub context: Context,
    /// The caller's principal.
    pub principal: Bytes,
    /// The proof of the own identity. It is empty unless the caller has asked for it.
    pub token: Bytes,
    pub is_anonymous: bool,
}

impl Credential {
    /// Makes the first token for `target`. This asks the KDC, unless the cache has a valid ticket.
    pub fn initiate(&self, target: &Name) -> Result<Initiated, GssError> {
        let library = self.library;
        let mut context = Context { library, handle: null_mut() };
        let mut seconds = 0;
        // SAFETY: See the top of the file.
        let token = library.call_for_bytes(|minor, token| unsafe {
            (library.gss_init_sec_context)(
                minor,
                self.handle,
                &mut context.handle,
                target.handle,
                &KERBEROS,
                INTEGRITY_FLAG,
                DEFAULT_LIFETIME,
                null_mut(),
                null(),
                null_mut(),
                token,
                null_mut(),
                &mut seconds,
            )
        })?;
        // The library's subtraction is signed, and wraps for a ticket that has just expired.
        let seconds = if seconds.cast_signed() < 0 { 0 } else { seconds };
        Ok(Initiated { context, token, lifetime: Duration::from_secs(seconds.into()) })
    }

    /// Checks a caller's first token. This reads the keytab and writes the replay cache, but doesn't ask the KDC.
    pub fn accept(&self, input: &[u8]) -> Result<AcceptedTicket, GssError> {
        let library = self.library;
        let mut context = Context { library, handle: null_mut() };
        let mut source = Name { library, handle: null_mut() };
        let mut flags = 0;
        // SAFETY: See the top of the file.
        let token = library.call_for_bytes(|minor, token| unsafe {
            (library.gss_accept_sec_context)(
                minor,
                &mut context.handle,
                self.handle,
                &Buffer::of(input),
                null_mut(),
                &mut source.handle,
                null_mut(),
                token,
                &mut flags,
                null_mut(),
                null_mut(),
            )
        })?;
        Ok(AcceptedTicket { context, principal: source.text()?, token, is_anonymous: flags & ANONYMITY_FLAG != 0 })
    }
}

impl Drop for Credential {
    fn drop(&mut self) {
        // SAFETY: The function accepts a null handle. A context has its own copy of the keys.
        unsafe { (self.library.gss_release_cred)(&mut 0, &mut self.handle) };
    }
}

/// The key that the two sides of one login share.
pub struct Context {
    library: &'static Library,
    handle: Handle,
}

// SAFETY: A context belongs to no thread. It has no lock, so it is not `Sync`.
unsafe impl Send for Context {}

impl Context {
    /// Signs a message.
    pub fn wrap(&mut self, message: &[u8]) -> Result<Bytes, GssError> {
        let Context { library, handle } = *self;
        let message = Buffer::of(message);
        // SAFETY: See the top of the file.
        library.call_for_bytes(|minor, token| unsafe {
            (library.gss_wrap)(minor, handle, WITHOUT_ENCRYPTION, DEFAULT_PROTECTION, &message, null_mut(), token)
        })
    }

    /// Checks the other side's signature, and returns its message.
    pub fn unwrap(&mut self, token: &[u8]) -> Result<Bytes, GssError> {
        let Context { library, handle } = *self;
        // Some versions of the library rearrange the token in place.
        let mut token = token.to_vec();
        let token = Buffer { length: token.len(), value: token.as_mut_ptr() };
        // SAFETY: See the top of the file.
        library.call_for_bytes(|minor, message| unsafe {
            (library.gss_unwrap)(minor, handle, &token, message, null_mut(), null_mut())
        })
    }
}

impl Drop for Context {
    fn drop(&mut self) {
        // SAFETY: For a null handle, the function only returns an error.
        unsafe { (self.library.gss_delete_sec_context)(&mut 0, &mut self.handle, null_mut()) };
    }
}

/// A ticket cache that is freed with this value.
pub struct MemoryCache {
    library: &'static Library,
    name: String,
}

impl MemoryCache {
    /// The value for the place `ccache`.
    pub fn name(&self) -> &[u8] {
        self.name.as_bytes()
    }
}

impl Drop for MemoryCache {
    /// If a step fails, the cache only stays in memory.
    fn drop(&mut self) {
        let Ok(name) = CString::new(self.name()) else { return };
        let (mut context, mut cache) = (null_mut(), null_mut());
        // SAFETY: Each handle is used only after the call that makes it has succeeded. A credential that still has the
        // cache open has its own reference to it.
        unsafe {
            if (self.library.krb5_init_context)(&mut context) != 0 {
                return;
            }
            if (self.library.krb5_cc_resolve)(context, name.as_ptr(), &mut cache) == 0 {
                (self.library.krb5_cc_destroy)(context, cache);
            }
            (self.library.krb5_free_context)(context);
        }
    }
}

#[cfg(all(test, target_os = "linux", target_env = "gnu"))]
mod tests {
    use super::*;

    #[test]
    fn a_missing_library_and_another_one_name_the_packages() {
        for file in ["libzebu-has-no-such-library.so", "libc.so.6"] {
            let error = Library::load(file).err().expect(file).to_string();
            assert!([file, "libgssapi-krb5-2", "krb5-libs"].iter().all(|part| error.contains(part)), "{error}");
        }
    }
}
