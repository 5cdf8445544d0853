//! Type-erased values.
//!
//! Engines only clone, compare, hash and print values, which is what [`Data`] provides.

use std::any::Any;
use std::cmp::Ordering;
use std::fmt::{self, Debug};
use std::hash::{Hash, Hasher};
use std::mem::discriminant;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;

use rustc_hash::FxHasher;
use serde::de::Error as _;
use serde::ser::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::value::RawValue;

use crate::protocol::adapters::incarnation::Starting;
use crate::protocol::adapters::lives::Lives;
use crate::protocol::{Data, Node, Protocol, Shared, TimerOrder, TrackedOrder};

/// A type-erased message, timer, input or event.
#[derive(Clone)]
pub struct Value(Arc<dyn ErasedValue>, CachedHash);

/// The operations on a value of unknown type.
trait ErasedValue: Any + Debug + Send + Sync {
    fn dyn_cmp(&self, other: &Value) -> Ordering;
    fn dyn_eq(&self, other: &Value) -> bool;
    fn digest(&self) -> u64;
    fn is_same_variant(&self, other: &Value) -> bool;
}

impl<T: Data> ErasedValue for T {
    fn dyn_cmp(&self, other: &Value) -> Ordering {
        self.cmp(other.as_typed())
    }
    fn dyn_eq(&self, other: &Value) -> bool {
        self == other.as_typed::<T>()
    }
    fn digest(&self) -> u64 {
        digest(self)
    }
    fn is_same_variant(&self, other: &Value) -> bool {
        discriminant(self) == discriminant(other.as_typed::<T>())
    }
}

impl Value {
    pub(crate) fn of<T: Data>(value: T) -> Value {
        Value(Arc::new(value), CachedHash::default())
    }

    /// Downcasts to the value's type.
    #[inline]
    pub(crate) fn as_typed<T: Data>(&self) -> &T {
        let value: &dyn Any = &*self.0;
        value.downcast_ref().expect("a value of this protocol")
    }

    /// Returns the typed value, for code that knows its type.
    pub(crate) fn as_any(&self) -> &dyn Any {
        &*self.0
    }

    /// Unwraps the value, cloning it if it is shared.
    pub(crate) fn into_typed<T: Data>(self) -> T {
        let value: Arc<dyn Any + Send + Sync> = self.0;
        Arc::unwrap_or_clone(value.downcast().expect("a value of this protocol"))
    }

    /// Returns whether both values are the same enum variant.
    pub(crate) fn is_same_variant(&self, other: &Value) -> bool {
        self.0.is_same_variant(other)
    }
}

impl PartialEq for Value {
    fn eq(&self, other: &Value) -> bool {
        Arc::ptr_eq(&self.0, &other.0) || self.0.dyn_eq(other)
    }
}

impl Eq for Value {}

impl PartialOrd for Value {
    fn partial_cmp(&self, other: &Value) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Value {
    fn cmp(&self, other: &Value) -> Ordering {
        self.0.dyn_cmp(other)
    }
}

impl Hash for Value {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        hasher.write_u64(self.1.get_or_init(|| self.0.digest()));
    }
}

impl Debug for Value {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// Returns a 64-bit hash of a value. The hasher starts at zero, where leading zeros have no effect,
/// so a constant is written first.
pub(super) fn digest(value: &impl Hash) -> u64 {
    let mut hasher = FxHasher::default();
    hasher.write_u64(0x9e37_79b9_7f4a_7c15);
    value.hash(&mut hasher);
    hasher.finish()
}

/// A lazily cached hash. Whole states are hashed repeatedly, and a step changes little of them.
#[derive(Default)]
struct CachedHash(AtomicU64);

impl CachedHash {
    #[inline]
    fn get_or_init(&self, compute: impl FnOnce() -> u64) -> u64 {
        let cached = self.0.load(Relaxed);
        if cached != 0 {
            return cached;
        }
        let digest = compute();
        self.0.store(digest, Relaxed);
        digest
    }
}

impl Clone for CachedHash {
    #[inline]
    fn clone(&self) -> CachedHash {
        CachedHash(AtomicU64::new(self.0.load(Relaxed)))
    }
}

/// The JSON of a value in a file. Only its protocol can parse it.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) struct SavedValue(pub(crate) String);

/// Writes a value that its protocol has already converted to JSON.
impl Serialize for Value {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let value: &dyn Any = &*self.0;
        let Some(SavedValue(json)) = value.downcast_ref() else {
            return Err(S::Error::custom(format!("only its protocol can write {self:?}")));
        };
        RawValue::from_string(json.clone()).map_err(S::Error::custom)?.serialize(serializer)
    }
}

/// Keeps the raw JSON for the value's protocol to parse.
impl<'de> Deserialize<'de> for Value {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Value, D::Error> {
        let json = Box::<RawValue>::deserialize(deserializer).map_err(D::Error::custom)?;
        Ok(Value::of(SavedValue(String::from(Box::<str>::from(json)))))
    }
}

/// The type-erased state of a node.
///
/// It holds the whole typed node, so that invariants can read it without a copy. Equality compares
/// only the protocol's state, and the machines that it has dropped. The enclosing [`Node`] is authoritative for the timers, the clock and
/// whether the node is up: the copies in here may be stale, because no handler is called on a crash
/// or a clock tick.
#[derive(Clone)]
pub struct AnyState {
    node: Arc<dyn ErasedNode>,
    hash: CachedHash,
    /// The order of the node's timers. It is compared only in a search that enforces it.
    pub(crate) order: TrackedOrder<Value>,
    remembered: Option<Arc<Remembered>>,
}

/// The sealed machines that a node has had.
struct Remembered {
    lives: Lives,
    /// Whether the state no longer shows them. Only then do they distinguish states, so that a key may
    /// still merge those that it has.
    are_dropped: bool,
}

/// A typed node.
trait ErasedNode: Any + Send + Sync {
    fn state(&self) -> &dyn Debug;
    fn dyn_cmp(&self, other: &AnyState) -> Ordering;
    fn dyn_eq(&self, other: &AnyState) -> bool;
    fn digest(&self) -> u64;
    fn clone_arc(&self) -> Arc<dyn ErasedNode>;
}

impl<P: Protocol> ErasedNode for Node<P> {
    fn state(&self) -> &dyn Debug {
        &self.state
    }
    fn dyn_cmp(&self, other: &AnyState) -> Ordering {
        self.state.cmp(&other.as_typed::<P>().state)
    }
    fn dyn_eq(&self, other: &AnyState) -> bool {
        self.state == other.as_typed::<P>().state
    }
    fn digest(&self) -> u64 {
        digest(&self.state)
    }
    fn clone_arc(&self) -> Arc<dyn ErasedNode> {
        Arc::new(self.clone())
    }
}

impl AnyState {
    pub(super) fn of<P: Protocol>(node: Node<P>) -> AnyState {
        AnyState {
            node: Arc::new(node),
            hash: CachedHash::default(),
            order: None,
            remembered: None,
        }
    }

    /// Returns the order of the timers, if it is a part of the state.
    #[inline]
    pub(crate) fn enforced_order(&self) -> Option<&TimerOrder<Value>> {
        self.order.as_deref().filter(|order| order.is_enforced())
    }

    /// Compares the orders of two states, as far as those are a part of them.
    #[inline]
    pub(crate) fn cmp_order(&self, other: &AnyState) -> Ordering {
        match (self.enforced_order(), other.enforced_order()) {
            (Some(one), Some(other)) => one.pairs().cmp(other.pairs()),
            (one, other) => one.is_some().cmp(&other.is_some()),
        }
    }

    pub(super) fn lives(&self) -> Lives {
        self.remembered.as_ref().map_or(Lives::NONE, |it| it.lives)
    }

    pub(super) fn remember<P: Protocol>(&mut self, lives: Lives) {
        if lives != Lives::NONE {
            let are_dropped = !lives.are_shown_by(&self.as_typed::<P>().state);
            self.remembered = Some(Arc::new(Remembered { lives, are_dropped }));
        }
    }

    #[inline]
    fn dropped_lives(&self) -> Option<Lives> {
        self.remembered.as_ref().filter(|it| it.are_dropped).map(|it| it.lives)
    }

    pub(super) fn as_typed<P: Protocol>(&self) -> &Node<P> {
        let node: &dyn Any = &*self.node;
        node.downcast_ref().expect("a node of this protocol")
    }

    /// Returns the typed node for modification, cloning it first if it is shared.
    pub(super) fn as_typed_mut<P: Protocol>(&mut self) -> &mut Node<P> {
        self.as_any_mut().downcast_mut().expect("a node of this protocol")
    }

    /// Returns the typed node, for code that knows its type.
    pub(crate) fn as_any(&self) -> &dyn Any {
        &*self.node
    }

    /// Like [`as_any`](Self::as_any), but mutable. Clones the node first if it is shared.
    pub(crate) fn as_any_mut(&mut self) -> &mut dyn Any {
        if Arc::get_mut(&mut self.node).is_none() {
            self.node = self.node.clone_arc();
        }
        self.hash = CachedHash::default();
        Arc::<dyn ErasedNode>::get_mut(&mut self.node).expect("held by nobody else")
    }

    pub(super) fn shared<P: Protocol>(&self) -> Shared<Node<P>> {
        let node: Arc<dyn Any + Send + Sync> = Arc::<dyn ErasedNode>::clone(&self.node);
        Shared::from(node.downcast().expect("a node of this protocol"))
    }
}

impl PartialEq for AnyState {
    fn eq(&self, other: &AnyState) -> bool {
        (Arc::ptr_eq(&self.node, &other.node) || self.node.dyn_eq(other))
            && self.cmp_order(other).is_eq()
            && self.dropped_lives() == other.dropped_lives()
    }
}

impl Eq for AnyState {}

impl PartialOrd for AnyState {
    fn partial_cmp(&self, other: &AnyState) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for AnyState {
    fn cmp(&self, other: &AnyState) -> Ordering {
        // A restart also visits the old state by cloning it, and our own clone copies nothing.
        if Arc::ptr_eq(&self.node, &other.node) && Starting::is_visiting() {
            drop(self.node.clone_arc());
            // After a wipe, `start` does not get this state.
            self.lives().resume();
        }
        self.node
            .dyn_cmp(other)
            .then_with(|| self.cmp_order(other))
            .then_with(|| self.dropped_lives().cmp(&other.dropped_lives()))
    }
}

impl Hash for AnyState {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        hasher.write_u64(self.hash.get_or_init(|| self.node.digest()));
        if let Some(order) = self.enforced_order() {
            order.pairs().for_each(|pair| pair.hash(hasher));
        }
        if let Some(lives) = self.dropped_lives() {
            lives.hash(hasher);
        }
    }
}

impl Debug for AnyState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.node.state().fmt(f)
    }
}
