//! A fast map from partition to value, for lookups that happen for nearly every request.
//!
//! There are few topics, and partition numbers are small and dense, so the partition number is used as an array index.
//! The iteration order is that of [`TopicPartition`]: by topic name, then by partition number.

use crate::ids::{Topic, TopicPartition};

/// A map that holds one value per partition.
#[derive(Clone, Debug)]
pub struct PartitionMap<V> {
    /// The topics, sorted by name, each with its values indexed by partition number. Every topic has at least one
    /// value.
    topics: Vec<(Topic, Vec<Option<V>>)>,
}

impl<V> Default for PartitionMap<V> {
    fn default() -> Self {
        PartitionMap { topics: Vec::new() }
    }
}

/// The largest number of topics for which the map finds a topic by linear search. With so few topics, comparing
/// pointers one by one is faster than a binary search that compares names.
const LINEAR_SEARCH_LIMIT: usize = 16;

impl<V> PartitionMap<V> {
    /// Returns the index of a topic in `topics`.
    #[inline(always)]
    fn find(&self, topic: Topic) -> Option<usize> {
        match self.topics.len() {
            0..=LINEAR_SEARCH_LIMIT => self.topics.iter().position(|(known, _)| *known == topic),
            _ => self.topics.binary_search_by(|(known, _)| known.cmp(&topic)).ok(),
        }
    }

    /// Returns the value that the map holds for a partition, if any.
    #[inline(always)]
    pub fn get(&self, partition: TopicPartition) -> Option<&V> {
        let (_, values) = &self.topics[self.find(partition.topic)?];
        values.get(usize::try_from(partition.partition).ok()?)?.as_ref()
    }

    /// Returns a mutable reference to the value of a partition.
    #[inline]
    pub fn get_mut(&mut self, partition: TopicPartition) -> Option<&mut V> {
        let topic = self.find(partition.topic)?;
        let (_, values) = &mut self.topics[topic];
        values.get_mut(usize::try_from(partition.partition).ok()?)?.as_mut()
    }

    /// Whether a partition has a value.
    pub fn contains(&self, partition: TopicPartition) -> bool {
        self.get(partition).is_some()
    }

    /// Sets the value of a partition, and returns the previous value.
    ///
    /// # Panics
    /// Panics if the partition number is negative.
    pub fn insert(&mut self, partition: TopicPartition, value: V) -> Option<V> {
        self.place(partition).replace(value)
    }

    /// Returns the value of a partition. A missing value is first created with `make`.
    #[inline]
    pub fn get_or_insert_with(&mut self, partition: TopicPartition, make: impl FnOnce() -> V) -> &mut V {
        self.place(partition).get_or_insert_with(make)
    }

    /// Removes and returns the value of a partition.
    pub fn remove(&mut self, partition: TopicPartition) -> Option<V> {
        let index = self.find(partition.topic)?;
        let values = &mut self.topics[index].1;
        let value = values.get_mut(usize::try_from(partition.partition).ok()?)?.take();
        while values.last().is_some_and(Option::is_none) {
            values.pop();
        }
        if values.is_empty() {
            self.topics.remove(index);
        }
        value
    }

    /// Keeps the partitions for which `wanted` is true.
    pub fn retain(&mut self, wanted: impl Fn(TopicPartition) -> bool) {
        for (topic, values) in &mut self.topics {
            for (number, value) in values.iter_mut().enumerate() {
                value.take_if(|_| !wanted(at(*topic, number)));
            }
        }
        self.topics.retain(|(_, values)| values.iter().any(Option::is_some));
    }

    /// Returns the number of partitions in the map.
    pub fn len(&self) -> usize {
        self.keys().count()
    }

    /// Returns whether the map is empty.
    pub fn is_empty(&self) -> bool {
        self.topics.is_empty()
    }

    /// Returns the partitions and their values, in partition order.
    pub fn iter(&self) -> impl Iterator<Item = (TopicPartition, &V)> {
        self.topics.iter().flat_map(|(topic, values)| {
            values
                .iter()
                .enumerate()
                .filter_map(|(number, value)| Some((at(*topic, number), value.as_ref()?)))
        })
    }

    /// Returns the partitions in order, with mutable references to their values.
    pub fn iter_mut(&mut self) -> impl Iterator<Item = (TopicPartition, &mut V)> {
        self.topics.iter_mut().flat_map(|(topic, values)| {
            values
                .iter_mut()
                .enumerate()
                .filter_map(|(number, value)| Some((at(*topic, number), value.as_mut()?)))
        })
    }

    /// The partitions, in order.
    pub fn keys(&self) -> impl Iterator<Item = TopicPartition> {
        self.iter().map(|(partition, _)| partition)
    }

    /// Returns the partitions of one topic that are in the map, in order.
    pub(crate) fn keys_of(&self, topic: Topic) -> impl Iterator<Item = TopicPartition> {
        let values = self.find(topic).map_or(&[][..], |index| &self.topics[index].1);
        values.iter().enumerate().filter_map(move |(number, value)| value.as_ref().map(|_| at(topic, number)))
    }

    /// Returns the values, in partition order.
    pub fn values(&self) -> impl Iterator<Item = &V> {
        self.iter().map(|(_, value)| value)
    }

    /// Returns mutable references to the values, in partition order.
    pub fn values_mut(&mut self) -> impl Iterator<Item = &mut V> {
        self.iter_mut().map(|(_, value)| value)
    }

    #[inline]
    fn place(&mut self, partition: TopicPartition) -> &mut Option<V> {
        let number = usize::try_from(partition.partition).expect("a partition number is not negative");
        let topic = match self.find(partition.topic) {
            Some(index) => index,
            None => {
                let index = self.topics.partition_point(|(topic, _)| *topic < partition.topic);
                self.topics.insert(index, (partition.topic, Vec::new()));
                index
            }
        };
        let values = &mut self.topics[topic].1;
        if values.len() <= number {
            values.resize_with(number + 1, || None);
        }
        &mut values[number]
    }
}

fn at(topic: Topic, number: usize) -> TopicPartition {
    TopicPartition { topic, partition: number as i32 }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::collections::SortedMap;

    #[test]
    fn behaves_like_a_btree_map() {
        let (mut map, mut model) = (PartitionMap::default(), SortedMap::new());
        for step in 0..2000_u32 {
            let draw = step.wrapping_mul(2_654_435_761) >> 7;
            // The first 1000 iterations use three topics, to test the map's linear search for a topic. The later
            // iterations add many more topics, to test its binary search.
            let topic = match step {
                0..1000 => ["orders", "b", "a-long-name"][draw as usize % 3].to_owned(),
                _ => format!("t{}", draw % 40),
            };
            let partition = TopicPartition::new(&topic, (draw >> 4) as i32 % 9);
            match draw >> 10 & 3 {
                0 => assert_eq!(map.remove(partition), model.remove(&partition)),
                1 => {
                    *map.get_or_insert_with(partition, || step) += 1;
                    *model.entry(partition).or_insert(step) += 1;
                }
                2 => assert_eq!(map.insert(partition, step), model.insert(partition, step)),
                _ if draw % 50 == 0 => {
                    map.retain(|other| other.topic != partition.topic);
                    model.retain(|other, _| other.topic != partition.topic);
                }
                _ => assert_eq!(map.get_mut(partition), model.get_mut(&partition)),
            }
            assert_eq!((map.len(), map.is_empty()), (model.len(), model.is_empty()));
            assert_eq!(
                (map.get(partition), map.contains(partition)),
                (model.get(&partition), model.contains_key(&partition))
            );
            assert!(map.iter().eq(model.iter().map(|(partition, value)| (*partition, value))));
        }
        assert_eq!(map.get(TopicPartition { partition: -1, ..TopicPartition::new("orders", 0) }), None);
    }
}
