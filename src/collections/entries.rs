//! Iterates over the entries of several runs.

/// The entries of `front`, of each run in `middle`, and of `back`. No run in `middle` is empty.
///
/// `Iterator::chain` and `flatten` would do the same, but they compile the body of each loop several times.
#[derive(Clone)]
pub(super) struct Entries<E, R> {
    front: E,
    middle: R,
    back: E,
}

impl<E, R> Entries<E, R>
where
    E: DoubleEndedIterator + ExactSizeIterator,
    R: DoubleEndedIterator<Item: IntoIterator<IntoIter = E>> + ExactSizeIterator,
{
    #[inline]
    pub fn new(front: E, middle: R, back: E) -> Entries<E, R> {
        Entries { front, middle, back }
    }

    #[inline]
    pub fn next(&mut self) -> Option<E::Item> {
        match self.front.next() {
            Some(entry) => Some(entry),
            None => self.first_after_front(),
        }
    }

    #[inline(never)]
    fn first_after_front(&mut self) -> Option<E::Item> {
        let Some(run) = self.middle.next() else { return self.back.next() };
        self.front = run.into_iter();
        self.front.next()
    }

    pub fn next_back(&mut self) -> Option<E::Item> {
        if let Some(entry) = self.back.next_back() {
            return Some(entry);
        }
        let Some(run) = self.middle.next_back() else { return self.front.next_back() };
        self.back = run.into_iter();
        self.back.next_back()
    }

    /// Returns bounds on the number of entries. They are exact for a map with one run.
    #[inline]
    pub fn size_hint(&self) -> (usize, Option<usize>) {
        let known = self.front.len() + self.back.len();
        (known, if self.middle.len() == 0 { Some(known) } else { None })
    }
}

/// Declares an iterator that takes the entries of an [`Entries`], and returns a part of each.
macro_rules! iterators {
    ($(
        $(#[$attribute:meta])*
        pub struct $name:ident<$($parameter:tt),*>($entries:ty): $item:ty = |$entry:pat_param| $part:expr;
    )*) => {$(
        $(#[$attribute])*
        pub struct $name<$($parameter),*>($entries);

        impl<$($parameter),*> Iterator for $name<$($parameter),*> {
            type Item = $item;

            #[inline]
            fn next(&mut self) -> Option<$item> {
                let $entry = self.0.next()?;
                Some($part)
            }

            #[inline]
            fn size_hint(&self) -> (usize, Option<usize>) {
                self.0.size_hint()
            }

            fn last(mut self) -> Option<$item> {
                self.next_back()
            }
        }

        impl<$($parameter),*> DoubleEndedIterator for $name<$($parameter),*> {
            #[inline]
            fn next_back(&mut self) -> Option<$item> {
                let $entry = self.0.next_back()?;
                Some($part)
            }
        }
    )*};
}

/// Implements `Clone` for iterators over references. A derived one would require keys and values that can be cloned.
macro_rules! clone_iterators {
    ($($name:ident<$($parameter:tt),*>),*) => {$(
        impl<$($parameter),*> Clone for $name<$($parameter),*> {
            #[inline]
            fn clone(&self) -> Self {
                $name(self.0.clone())
            }
        }
    )*};
}

pub(super) use {clone_iterators, iterators};
