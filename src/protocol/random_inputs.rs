//! The description of a protocol's inputs by a proptest strategy.

use std::fmt::{self, Debug};

use proptest::arbitrary::Arbitrary;
use proptest::strategy::{BoxedStrategy, Strategy, ValueTree};
use proptest::test_runner::{Config, RngAlgorithm, TestRng, TestRunner};

use crate::protocol::{ClientId, NodeId};
use crate::util::random::mix;

/// An input, and the ways to simplify it.
pub(crate) type InputTree<I> = Box<dyn ValueTree<Value = I>>;

type Source<I> = Box<dyn Fn(ClientId, u32, &mut TestRunner) -> InputTree<I>>;

/// The inputs that simulated clients sample; see [`Protocol::random_inputs`](crate::Protocol::random_inputs).
///
/// Any [`Strategy`] will do. [`splitbrain::strategies`](crate::strategies) has the usual ones, so you need
/// no dependency of your own, except for strings.
///
/// ```
/// use splitbrain::strategies::*;
/// use splitbrain::{NodeId, RandomInputs};
///
/// let payloads = RandomInputs::new(prop::collection::vec(any::<u8>(), 0..200)).to([NodeId(0)]);
/// let unique = RandomInputs::numbered(|client, number| (Just((client, number)), 0..4_u8));
/// ```
#[doc(alias("proptest", "strategy", "generator", "fuzz"))]
pub struct RandomInputs<I> {
    source: Source<I>,
    /// If there are none, an input goes to any node that accepts it.
    pub(crate) targets: Vec<NodeId>,
    /// The id of the first client. Those before it follow the scripts of the scenario.
    pub(crate) first_client: u8,
    pub(crate) clients: u8,
    pub(crate) per_client: u16,
}

impl<I: Debug + 'static> RandomInputs<I> {
    /// Samples each input from `strategy`. It goes to a random node that accepts it. An input that no
    /// node accepts is replaced by another.
    pub fn new(strategy: impl StrategyOf<I> + 'static) -> RandomInputs<I> {
        RandomInputs::of(Box::new(move |_, _, runner| strategy.input_tree(runner)))
    }

    /// Like [`new`](Self::new), with a strategy for each client and each number of a request, from 0.
    /// Use this if inputs must differ from each other, or if an answer must name its request.
    pub fn numbered<S>(strategy: impl Fn(ClientId, u32) -> S + 'static) -> RandomInputs<I>
    where
        S: StrategyOf<I> + 'static,
    {
        RandomInputs::of(Box::new(move |client, number, runner| {
            strategy(client, number).input_tree(runner)
        }))
    }

    fn of(source: Source<I>) -> RandomInputs<I> {
        RandomInputs { source, targets: Vec::new(), first_client: 0, clients: 3, per_client: 16 }
    }

    /// Sends each input to a random one of these nodes.
    ///
    /// # Panics
    /// If there are none.
    #[track_caller]
    pub fn to(self, nodes: impl IntoIterator<Item = NodeId>) -> Self {
        let targets = Vec::from_iter(nodes);
        assert!(!targets.is_empty(), "`RandomInputs::to` needs at least one node");
        RandomInputs { targets, ..self }
    }

    /// Sets the most clients that the strategy adds to a run. The default is 3. They are numbered after
    /// the clients of the scenario's scripts.
    ///
    /// # Panics
    /// If `max` is 0.
    #[track_caller]
    pub fn clients(self, max: u8) -> Self {
        assert!(max > 0, "`RandomInputs::clients` needs at least one client");
        RandomInputs { clients: max, ..self }
    }

    /// Sets the most inputs that each client sends in a run. The default is 16.
    ///
    /// A progress goal may need inputs after faults stop. So with one, clients never stop, unless
    /// [`repeats`](crate::simulate::SimulationConfig::repeats()) is `false`.
    ///
    /// # Panics
    /// If `max` is 0.
    #[track_caller]
    pub fn per_client(self, max: u16) -> Self {
        assert!(max > 0, "`RandomInputs::per_client` needs at least one input");
        RandomInputs { per_client: max, ..self }
    }

    /// Converts each input, for a protocol that wraps another.
    pub fn map<O: Debug + 'static>(self, convert: fn(I) -> O) -> RandomInputs<O> {
        let RandomInputs { source, targets, first_client, clients, per_client } = self;
        let source: Source<O> = Box::new(move |client, number, runner| {
            Box::new(Converted { tree: source(client, number, runner), convert })
        });
        RandomInputs { source, targets, first_client, clients, per_client }
    }

    /// Returns the strategy with its clients numbered from 0.
    pub(crate) fn without_scripts(self) -> Self {
        RandomInputs { first_client: 0, ..self }
    }

    /// Returns whether `client` takes its inputs from the strategy.
    pub(crate) fn has_client(&self, client: ClientId) -> bool {
        client.0 >= self.first_client
    }

    /// Returns the input that `seed` gives as a client's request `number`.
    pub(crate) fn tree(&self, client: ClientId, number: u32, seed: u64) -> InputTree<I> {
        let state = u128::from(mix(seed, 1)) << 64 | u128::from(mix(seed, 2));
        let rng = TestRng::from_seed(RngAlgorithm::XorShift, &state.to_le_bytes());
        (self.source)(client, number, &mut TestRunner::new_with_rng(Config::default(), rng))
    }
}

/// Every [`Strategy`] whose values are of type `I`. It exists only for its error message.
#[diagnostic::on_unimplemented(
    message = "`{Self}` is not a proptest strategy for `{I}`",
    note = "for strings and patterns, add `proptest = \"1\"` below splitbrain in your Cargo.toml"
)]
pub trait StrategyOf<I> {
    #[doc(hidden)]
    fn input_tree(&self, runner: &mut TestRunner) -> InputTree<I>;
}

#[diagnostic::do_not_recommend]
impl<I, S: Strategy<Value = I> + 'static> StrategyOf<I> for S {
    fn input_tree(&self, runner: &mut TestRunner) -> InputTree<I> {
        match self.new_tree(runner) {
            Ok(tree) => Box::new(tree),
            Err(why) => panic!("the strategy of `random_inputs` gives no value: {why}"),
        }
    }
}

/// Every type that is [`Arbitrary`]. It exists only for its error message.
#[diagnostic::on_unimplemented(
    message = "`{Self}` does not implement proptest's `Arbitrary`",
    note = "for `String` and other types of `std`, add `proptest = \"1\"` below splitbrain in your Cargo.toml"
)]
pub trait HasStrategy: Sized {
    #[doc(hidden)]
    fn strategy() -> BoxedStrategy<Self>;
}

#[diagnostic::do_not_recommend]
impl<A: Arbitrary + 'static> HasStrategy for A {
    fn strategy() -> BoxedStrategy<A> {
        A::arbitrary().boxed()
    }
}

/// Returns the strategy for all values of a type, as [`proptest::arbitrary::any`] does.
// With an associated type as its result, the compiler would report that instead of our message.
pub fn any<A: HasStrategy>() -> BoxedStrategy<A> {
    A::strategy()
}

struct Converted<I, O> {
    tree: InputTree<I>,
    convert: fn(I) -> O,
}

impl<I: Debug, O: Debug> ValueTree for Converted<I, O> {
    type Value = O;

    fn current(&self) -> O {
        (self.convert)(self.tree.current())
    }

    fn simplify(&mut self) -> bool {
        self.tree.simplify()
    }

    fn complicate(&mut self) -> bool {
        self.tree.complicate()
    }
}

impl<I> Debug for RandomInputs<I> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("RandomInputs")
            .field("targets", &self.targets)
            .field("clients", &self.clients)
            .field("per_client", &self.per_client)
            .finish_non_exhaustive()
    }
}
